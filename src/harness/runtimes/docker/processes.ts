/** Finds the processes of this host that work for a container, and makes them count as the run's own. */
import type Dockerode from "dockerode";
import { descendantsOf, isInContainer, procEntries, procFile } from "../../host/pid.ts";
import { adoptProcess } from "../../host/run-processes.ts";

/** With Docker's default `userland-proxy`, one of these copies all traffic of each published port. */
const FORWARDER = "docker-proxy";

/**
 * The daemon that starts the forwarders, or null if it starts none. It is remembered, so that a member's restart does
 * not make the load generator's thread read every process of the host. A process uses only one engine.
 */
let daemon: number | null | undefined;

/** Call after each start. Returns false, and adopts nothing, unless the container runs on this host. */
export function adoptContainer({ Id, State, NetworkSettings }: Dockerode.ContainerInspectInfo): boolean {
  if (!State.Running || !isInContainer(State.Pid, Id)) return false;
  adoptProcess(State.Pid);
  if (daemon === null || !Object.values(NetworkSettings.Ports ?? {}).some((bindings) => bindings?.length > 0))
    return true;
  const candidates =
    daemon === undefined
      ? procEntries("").map(Number).filter(Number.isInteger)
      : descendantsOf(daemon).map(({ pid }) => pid);
  const forwarders = candidates.filter(
    (pid) => procFile(pid, "comm").trim() === FORWARDER && forwardsTo(procFile(pid, "cmdline"), NetworkSettings),
  );
  for (const pid of forwarders) adoptProcess(pid);
  daemon ??= forwarders[0] === undefined ? null : parentOf(forwarders[0]);
  return true;
}

/** Whether a forwarder with this /proc/PID/cmdline serves one of the container's published ports. */
export function forwardsTo(
  commandLine: string,
  { Ports, Networks }: Pick<Dockerode.ContainerInspectInfo["NetworkSettings"], "Ports" | "Networks">,
): boolean {
  const words = commandLine.split("\0");
  const valueAfter = (flag: string): string | undefined => words.find((_, i) => words[i - 1] === flag);
  // A port that is exposed but not published has null instead of a list.
  const bindings = Object.values(Ports).flatMap((ofPort) => ofPort ?? []);
  return (
    bindings.some(({ HostPort }) => HostPort === valueAfter("-host-port")) &&
    Object.values(Networks).some(({ IPAddress }) => IPAddress === valueAfter("-container-ip"))
  );
}

function parentOf(pid: number): number | undefined {
  const parent = /^PPid:\s*(\d+)/m.exec(procFile(pid, "status"))?.[1];
  return parent === undefined ? undefined : Number(parent);
}
