/** Tracks the cluster's leader by polling the members. */
import { setTimeout as delay } from "node:timers/promises";
import { nodeClock } from "../../../env/node/clock.ts";
import { type PollOptions, pollUntil } from "../../../env/poll.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import type { RunEvent } from "../../model/events.ts";
import { type EffectiveSettings, ELECTION_TIMEOUT_MS } from "../../plan/effective-settings.ts";

const LEADER_INTERVAL_MS = 100;
const SPARING_INTERVAL_MS = 1000;
/** The wait for a leader, in election timeouts of at least the default. A split vote takes several. */
const WAIT_ELECTIONS = 5;

interface LeaderWatchOptions {
  readonly cluster: Pick<Cluster, "leader">;
  /** Nanoseconds since the run began. */
  readonly nowNs: () => number;
  readonly record: (event: RunEvent) => void;
  /** Whether a restore has replaced the first cluster, whose terms then no longer count. Default: no. */
  readonly isReplaced?: () => boolean;
  /** Whether to poll rarely, because the rate of requests is limited. Default: no. */
  readonly isSparing?: boolean;
  /** Stops the polling; `watchLeaders` resolves shortly afterwards. */
  readonly signal: AbortSignal;
}

/** Records a `leader` event for each term's leader, and an `election` event for each later term seen without one. */
export async function watchLeaders({
  cluster,
  nowNs,
  record,
  isReplaced,
  isSparing,
  signal,
}: LeaderWatchOptions): Promise<void> {
  let knownTerm = 0;
  let electionTerm = 0;
  const onLeaderless = (member: string, term: number): void => {
    if (signal.aborted || knownTerm === 0 || term <= Math.max(knownTerm, electionTerm)) return;
    electionTerm = term;
    record({ atNs: nowNs(), kind: "election", member, term });
  };
  let followsFirstCluster = true;
  while (!signal.aborted) {
    const leader = await cluster.leader(onLeaderless);
    if (followsFirstCluster && isReplaced?.() === true) {
      followsFirstCluster = false;
      knownTerm = 0;
      electionTerm = 0;
      continue;
    }
    // A term has one leader. A lower term comes from members that have not yet heard of the new one.
    if (leader !== null && leader.term > knownTerm) {
      knownTerm = leader.term;
      record({ atNs: nowNs(), kind: "leader", ...leader });
    }
    await delay(isSparing ? SPARING_INTERVAL_MS : LEADER_INTERVAL_MS, undefined, { signal }).catch(() => undefined);
  }
}

/** Waits for a leader, since an earlier fault may have caused an election. Returns null on timeout or abort. */
export async function waitForLeader(
  cluster: Pick<Cluster, "leader">,
  signal: AbortSignal,
  settings?: Pick<EffectiveSettings, "electionTimeoutMs">,
): Promise<Awaited<ReturnType<Cluster["leader"]>>> {
  return await pollUntil(() => cluster.leader(), pollingForElection(signal, settings));
}

/** How to poll for something that an election may hold up. */
export function pollingForElection(
  signal: AbortSignal,
  settings?: Pick<EffectiveSettings, "electionTimeoutMs">,
): PollOptions & { readonly timeoutMs: number } {
  const timeoutMs = WAIT_ELECTIONS * Math.max(ELECTION_TIMEOUT_MS, settings?.electionTimeoutMs ?? 0);
  return { clock: nodeClock, intervalMs: LEADER_INTERVAL_MS, timeoutMs, signal };
}
