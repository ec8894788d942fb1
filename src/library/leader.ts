/** Finds the member that really leads, for a test that asks right after a fault. */

import { pollUntil } from "../env/poll.ts";
import type { Cluster } from "../harness/cluster/cluster.ts";
import { pollingForElection } from "../harness/faults/members/leaders.ts";
import { lossOfSignal } from "../harness/faults/members/lost.ts";
import { formatRoughDuration } from "../harness/model/format.ts";
import { RunError } from "../harness/run/error.ts";

const WAIT_ELECTIONS = 10;

/**
 * All members go on naming an isolated leader until they elect another, so the leader must serve a linearizable read.
 * Rejects with `RunError` if none does in time, or once `stopped` has aborted, as a `QuorumWatch` may make it.
 */
export async function provenLeader(
  cluster: Pick<Cluster, "leader" | "servesLinearizable">,
  electionTimeoutMs: number,
  stopped: AbortSignal,
): Promise<string> {
  // With a listener, the query does not wait for a frozen minority.
  const namedLeader = (): ReturnType<Cluster["leader"]> => cluster.leader(() => undefined);
  const attempt = async (): Promise<string | null> => {
    const named = await namedLeader();
    if (named === null || !(await cluster.servesLinearizable(named.member, electionTimeoutMs))) return null;
    // A deposed leader also serves the read, by asking its successor.
    const after = await namedLeader();
    return after?.member === named.member && after.term === named.term ? named.member : null;
  };
  // However short the election timeout is, a test waits at least as long as a fault does.
  const polling = pollingForElection(stopped);
  const timeoutMs = Math.max(polling.timeoutMs, WAIT_ELECTIONS * electionTimeoutMs);
  const leader = stopped.aborted ? null : await pollUntil(attempt, { ...polling, timeoutMs });
  if (leader !== null) return leader;
  const loss = lossOfSignal(stopped);
  if (loss !== null) throw new RunError(`there is no leader: ${loss.message}`, "gate");
  if (stopped.aborted) throw new RunError("the cluster has been stopped", "usage");
  throw new RunError(`no leader has reached a quorum in ${formatRoughDuration(timeoutMs * 1e6)}`, "environment");
}
