/**
 * Decides whether the faultline process that owns a folder, a cgroup or a container is gone. A process ID proves that
 * only where it was issued: another container or host may share the folder, the Docker engine and the host name.
 *
 * Cleanup does not assume that a run has ended just because it began in another boot of a host with the same name.
 * Machines that were cloned from one image share their host name and machine ID, and may share a volume.
 */
import { spawnSync } from "node:child_process";
import { createHash, randomUUID } from "node:crypto";
import { existsSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { hostname } from "node:os";
import { assert } from "../../base/assert.ts";
import { bootId, bootOf, hasExited, type ProcessIdentity, processStart } from "./pid.ts";

export interface OwnerProcess extends ProcessIdentity {
  /** Equal only for processes to which IDs and start times mean the same. Absent up to release 4da1c54c. */
  readonly scope?: string | undefined;
  /** Stays the same across reboots. Absent where the machine cannot be identified, as in a container. */
  readonly machine?: string | undefined;
}

/** Only `gone` permits a cleanup. An `unknown` owner may be running where this process cannot see it. */
export type OwnerState = "running" | "gone" | "unknown";

const NAMES_MAX = 5;
/** Linux gives the PID namespace that it boots with this fixed number, PROC_PID_INIT_INO. */
const INITIAL_PID_NAMESPACE = "pid:[4026531836]";

let self: OwnerProcess | undefined;

/** This process, as it is recorded on what it creates. */
export function thisProcess(): OwnerProcess {
  if (self !== undefined) return self;
  const start = processStart(process.pid);
  assert(start !== null, "a running process has a start time", { pid: process.pid });
  // A process that cannot tell its scope gets one of its own, so that it neither sweeps nor is swept.
  const scope = digestOf(scopeFacts() ?? randomUUID());
  const machine = machineFacts();
  self = { pid: process.pid, start, scope, ...(machine !== null && { machine: digestOf(machine) }) };
  return self;
}

export function stateOf(
  { pid, start, scope, machine }: OwnerProcess,
  observer: OwnerProcess = thisProcess(),
): OwnerState {
  const currentStart = processStart(pid);
  if (currentStart === start) return "running";
  if (machine !== undefined && machine === observer.machine && bootOf(start) !== bootOf(observer.start)) return "gone";
  if (scope !== observer.scope) return "unknown";
  return currentStart !== null || hasExited(pid) ? "gone" : "unknown";
}

/** The message for what a sweep has left because its owners are `unknown`; none if there are no `names`. */
export function leftAlone(what: string, names: readonly string[]): readonly string[] {
  if (names.length === 0) return [];
  const more = names.length > NAMES_MAX ? ` and ${names.length - NAMES_MAX} more` : "";
  const list = `${names.slice(0, NAMES_MAX).join(", ")}${more}`;
  return [`left alone: ${what} ${list}, whose owner may still be running in another container or on another host`];
}

function digestOf(facts: string): string {
  return createHash("sha256").update(`${hostname()} ${facts}`).digest("hex").slice(0, 16);
}

/**
 * Identifies a Linux machine. Copies of one image may share its machine ID, so containers get no identity, and the
 * addresses of the network cards tell virtual machines apart.
 */
function machineFacts(): string | null {
  if (linkTarget("/proc/self/ns/pid") !== INITIAL_PID_NAMESPACE || bootId() === "") return null;
  try {
    const id = readFileSync("/etc/machine-id", "utf8").trim();
    const addresses = readdirSync("/sys/class/net")
      .filter((name) => existsSync(`/sys/class/net/${name}/device`))
      .map((name) => readFileSync(`/sys/class/net/${name}/address`, "utf8"));
    return /^[\da-f]{32}$/.test(id) && addresses.length > 0 ? [id, ...addresses.sort()].join(" ") : null;
  } catch {
    return null;
  }
}

/** Identifies the boot, and on Linux the namespaces that process IDs and start times are relative to. */
function scopeFacts(): string | null {
  if (process.platform !== "linux") {
    const [sysctl, name] =
      process.platform === "darwin" ? ["/usr/sbin/sysctl", "kern.bootsessionuuid"] : ["sysctl", "kern.boottime"];
    const { status, stdout } = spawnSync(sysctl, ["-n", name], { encoding: "utf8" });
    return status === 0 ? stdout : null;
  }
  const boot = bootId();
  const pidNamespace = linkTarget("/proc/self/ns/pid");
  // A /proc that was mounted for another PID namespace lists other processes under the same IDs.
  const isOwnProc = linkTarget("/proc/self") === String(process.pid);
  if (boot === "" || pidNamespace === null || !isOwnProc) return null;
  return `${boot} ${pidNamespace} ${linkTarget("/proc/self/ns/time")}`;
}

function linkTarget(path: string): string | null {
  try {
    return readlinkSync(path);
  } catch {
    return null;
  }
}
