/** Removes a cluster's containers, networks and volumes from the engine, including those of killed runs. */
import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import { leftAlone, stateOf } from "../../host/owner.ts";
import { ifKilled } from "../../host/watchdog.ts";
import { type Engine, engineErrorText, isAlreadyDone, withTimeout } from "./engine/engine.ts";
import { LABEL, type Labels, ownersOf } from "./labels.ts";

const REMOVE_TIMEOUT_MS = 20_000;
const REMOVE_MAIN = fileURLToPath(new URL("./remove-main.js", import.meta.url));

/** The number of objects removed. */
interface Removed {
  readonly containers: number;
  readonly networks: number;
  readonly volumes: number;
}

/**
 * Removes everything labelled with the cluster's ID, in any state. Rejects if the engine does not respond, or if
 * something is still there after 20 s.
 */
export async function removeCluster(engine: Engine, cluster: string): Promise<Removed> {
  const label = `${LABEL.cluster}=${cluster}`;
  const removed = new Map<string, "containers" | "networks" | "volumes">();
  let failure: unknown;
  const removeAll = async (): Promise<boolean> => {
    failure = undefined;
    const found = await findAll(engine, label);
    // Networks and volumes can be removed only after their containers, so failures are retried.
    for (const kind of ["containers", "networks", "volumes"] as const) {
      const names = found[kind].map(({ name }) => name);
      const attempts = await Promise.allSettled(names.map((name) => removeOne(engine, kind, name)));
      attempts.forEach((attempt, i) => {
        if (attempt.status === "fulfilled") removed.set(`${kind} ${names[i]}`, kind);
        else if (!isAlreadyDone(attempt.reason)) failure ??= attempt.reason;
      });
    }
    return found.containers.length + found.networks.length + found.volumes.length === 0;
  };
  if (!(await pollUntil(removeAll, { clock: nodeClock, intervalMs: 50, timeoutMs: REMOVE_TIMEOUT_MS })))
    throw failure ?? new Error(`timed out removing cluster ${cluster}`);
  const count = (kind: string): number => [...removed.values()].filter((each) => each === kind).length;
  return { containers: count("containers"), networks: count("networks"), volumes: count("volumes") };
}

/** Leaves the removal to a detached process, because requests to the engine take time and the caller is exiting. */
export function removeLater(cluster: string): void {
  const child = spawn(process.execPath, [REMOVE_MAIN, cluster], { detached: true, stdio: "ignore" });
  child.on("error", () => undefined);
  child.unref();
}

/** Has the watchdog remove the cluster if this process dies. Returns a function that cancels that. */
export function removeIfKilled(cluster: string): () => void {
  return ifKilled({ kind: "script", args: [REMOVE_MAIN, cluster] });
}

/** Removes the clusters whose owners are shown to be gone. Resolves with messages on what it removed or left. */
export async function sweepEngine(engine: Engine): Promise<readonly string[]> {
  const { containers, networks, volumes } = await findAll(engine, LABEL.cluster);
  const labels = [...containers, ...networks, ...volumes].map((each) => each.labels);
  const lines: string[] = [];
  const doubtful: string[] = [];
  for (const { cluster, run, harness } of ownersOf(labels)) {
    const state = stateOf(harness);
    if (state === "unknown") doubtful.push(`${run} (label ${LABEL.cluster}=${cluster})`);
    if (state !== "gone") continue;
    try {
      const removed = await removeCluster(engine, cluster);
      const counts = `${removed.containers} containers, ${removed.networks} networks, ${removed.volumes} volumes`;
      lines.push(`cleaned up: ${run} was killed: removed ${counts}`);
    } catch (error) {
      lines.push(`cannot clean up ${run}: ${engineErrorText(error)}`);
    }
  }
  return [...lines, ...leftAlone("the containers of", doubtful)];
}

interface Labelled {
  readonly name: string;
  readonly labels: Labels;
}

async function findAll(
  { dockerode }: Engine,
  label: string,
): Promise<Readonly<Record<"containers" | "networks" | "volumes", readonly Labelled[]>>> {
  const filters = { label: [label] };
  const [containers, networks, volumes] = await Promise.all([
    dockerode.listContainers({ all: true, filters, ...withTimeout() }),
    dockerode.listNetworks({ filters, ...withTimeout() }),
    dockerode.listVolumes({ filters, ...withTimeout() }),
  ]);
  return {
    containers: containers.map(({ Id, Labels }) => ({ name: Id, labels: Labels })),
    networks: networks.map(({ Id, Labels }) => ({ name: Id, labels: Labels ?? {} })),
    volumes: (volumes.Volumes ?? []).map(({ Name, Labels }) => ({ name: Name, labels: Labels ?? {} })),
  };
}

async function removeOne({ dockerode }: Engine, kind: keyof Removed, name: string): Promise<void> {
  if (kind === "containers") await dockerode.getContainer(name).remove({ force: true, v: true, ...withTimeout() });
  else if (kind === "networks") await dockerode.getNetwork(name).remove(withTimeout());
  else await dockerode.getVolume(name).remove(withTimeout());
}
