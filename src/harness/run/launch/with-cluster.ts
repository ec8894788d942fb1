/** The one owner of a cluster: launches it or connects to it, handles both signals, and cleans up. */
import { Prng } from "../../../base/prng.ts";
import { initialMemberNames } from "../../cluster/cluster.ts";
import { applyTopology } from "../../faults/network/topology.ts";
import { makeLogsPrivate } from "../../host/log-file.ts";
import type { Plan } from "../../model/plan.ts";
import { topologyText } from "../../model/topology.ts";
import { suppliesSecret } from "../../secrets/private-run.ts";
import { type Interruption, unlessForced, unlessInterrupted } from "../hooks.ts";
import type { Journal } from "../journal.ts";
import { type Connection, connectMembers, type LogRecorder, launchMembers, type SystemUnderTest } from "./launch.ts";
import type { Runtime } from "./model.ts";

export interface ClusterTarget {
  readonly plan: Plan;
  /** The runtime that launches the members, or the way into an external cluster. */
  readonly via: Runtime | Connection;
  /** Gets the members' data and logs. An external cluster uses it only if it is disposable. */
  readonly folder: string;
  /** Default: a new one with the plan's seed. */
  readonly prng?: Prng;
  /** Records the starts and unplanned exits of launched members. */
  readonly journal?: Journal;
  /** Default: the journal. */
  readonly logRecorder?: LogRecorder;
  /** Tidies `folder` once the cluster has stopped or failed to start. A forced stop does not wait for that. */
  readonly cleanUp?: () => void;
}

/**
 * Runs `body` on the target's cluster, and stops the cluster however `body` ends. `body` must return soon after the
 * first signal; the second kills the members and rejects with `RunError` at once. If the cluster does not come up, it
 * rejects with `EnvironmentError`, or with `RunError` after a signal.
 */
export function withCluster<Result>(
  target: ClusterTarget,
  interruption: Interruption,
  body: (subject: SystemUnderTest) => Promise<Result>,
): Promise<Result> {
  return withClusters([target], interruption, ([subject]) => body(subject as SystemUnderTest));
}

/** `withCluster` for clusters that start and stop side by side. `body` gets them in the order of `targets`. */
export function withClusters<Result>(
  targets: readonly ClusterTarget[],
  interruption: Interruption,
  body: (subjects: readonly SystemUnderTest[]) => Promise<Result>,
): Promise<Result> {
  const running: SystemUnderTest[] = [];
  const open = async ({ plan, via, folder, prng = new Prng(plan.seed), journal, logRecorder }: ClusterTarget) => {
    const subject = await ("launch" in via
      ? launchMembers(via, plan, folder, prng, interruption.signal, journal, logRecorder)
      : connectMembers(via, plan, folder, prng));
    running.push(subject);
    const { launched } = subject.cluster;
    if (plan.topology === undefined || launched === null) return subject;
    const roundTrips = await applyTopology(launched, plan.topology, interruption.signal);
    journal?.note(`sites: ${topologyText(plan.topology, initialMemberNames(launched), roundTrips)}`);
    return { ...subject, roundTrips };
  };
  const own = async (): Promise<Result> => {
    try {
      return await body(await unlessInterrupted(allEnded(targets.map(open)), interruption, "the cluster was up"));
    } finally {
      await allEnded(running.map(stop));
      for (const { cleanUp } of targets) cleanUp?.();
    }
  };
  const kill = (): void => {
    for (const { apps } of running) apps?.killAll();
    for (const { cluster } of running) cluster.killAll();
    for (const { patterns } of running) void patterns?.close();
  };
  const releases = targets.filter(({ plan }) => suppliesSecret(plan)).map(({ folder }) => makeLogsPrivate(folder));
  const releaseLogs = (): void => {
    for (const release of releases) release();
  };
  return unlessForced(own().finally(releaseLogs), interruption, { kill });
}

/** The applications stop first, while they can still release their leases. */
async function stop({ apps, cluster, logs, patterns }: SystemUnderTest): Promise<void> {
  await (apps?.close() ?? Promise.resolve())
    .finally(() => cluster.stop())
    .finally(() => logs?.finish())
    .finally(() => patterns?.close());
}

/** Like `Promise.all`, but waits for every promise before it rejects, so that no work continues unobserved. */
export async function allEnded<Value>(promises: readonly Promise<Value>[]): Promise<readonly Value[]> {
  await Promise.allSettled(promises);
  return await Promise.all(promises);
}
