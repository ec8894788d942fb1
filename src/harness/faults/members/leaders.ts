import { setTimeout as delay } from "node:timers/promises";
import { nodeClock } from "../../../env/node/clock.ts";
import { pollUntil } from "../../../env/poll.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { RunEvent } from "../../model/events.ts";

const LEADER_INTERVAL_MS = 100;
/** An election that has no winner at first takes a few times its timeout, which is a second by itself. */
const ELECTION_MAX_MS = 5000;

export interface LeaderWatchOptions {
  readonly cluster: Pick<Cluster, "leader">;
  /** Nanoseconds since the run began. */
  readonly nowNs: () => number;
  readonly record: (event: RunEvent) => void;
  /** Ends the watch; it resolves soon afterwards. */
  readonly signal: AbortSignal;
}

/** Records the leader at first and in every new term. */
export async function watchLeaders({ cluster, nowNs, record, signal }: LeaderWatchOptions): Promise<void> {
  let knownTerm = 0;
  while (!signal.aborted) {
    const leader = await cluster.leader();
    // A term has one leader; an older one comes from members that have not heard of the newer.
    if (leader !== null && leader.term > knownTerm) {
      knownTerm = leader.term;
      record({ atNs: nowNs(), kind: "leader", ...leader });
    }
    await delay(LEADER_INTERVAL_MS, undefined, { signal }).catch(() => undefined);
  }
}

/** Who leads, when that is settled: the fault before may have cost the cluster its leader. Null: nobody does for long, or until the signal. */
export async function soonLeader(
  cluster: Pick<Cluster, "leader">,
  signal: AbortSignal,
): Promise<Awaited<ReturnType<Cluster["leader"]>>> {
  const polling = { clock: nodeClock, intervalMs: LEADER_INTERVAL_MS, timeoutMs: ELECTION_MAX_MS, signal };
  return await pollUntil(() => cluster.leader(), polling);
}
