/** A read-only view of the Raft core, for status requests, metrics, logs and tests. */
import type { LogIndex, MemberId, Term } from "../../base/ids.ts";
import type { Configuration, Role } from "../model.ts";
import type { Progress, ProgressState } from "./progress.ts";
import type { RaftState } from "./state.ts";

export interface RaftStatus {
  readonly id: MemberId;
  readonly role: Role;
  readonly term: Term;
  readonly vote: MemberId;
  /** The current leader, or 0 if unknown. */
  readonly leader: MemberId;
  /** The target of the leadership transfer in progress, or 0. */
  readonly transferee: MemberId;
  /** The configuration in effect: the latest in the log, committed or not. */
  readonly configuration: Configuration;
  /** The last compacted entry. */
  readonly baseIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly committed: LogIndex;
  readonly persisted: LogIndex;
  /** The last entry given to the driver to apply. */
  readonly applied: LogIndex;
  /**
   * The leader's view of its peers, sorted by id, including learners and members just removed. Empty on a non-leader.
   */
  readonly peers: readonly PeerStatus[];
}

export interface PeerStatus {
  readonly id: MemberId;
  readonly match: LogIndex;
  readonly next: LogIndex;
  readonly state: ProgressState;
  readonly inFlight: number;
  /** Whether the peer responded in the current or the previous election timeout. */
  readonly isLive: boolean;
}

export function statusOf(
  state: RaftState,
  progress: ReadonlyMap<MemberId, Progress>,
  transferee: MemberId,
): RaftStatus {
  const { id, role, term, vote, leader, log } = state;
  const { configuration, lastIndex, committed, persisted, applied } = log;
  const peers: PeerStatus[] = [];
  for (const [peer, { match, next, state: sending, inFlight, isLive }] of progress) {
    peers.push({ id: peer, match, next, state: sending, inFlight, isLive });
  }
  const marks = { baseIndex: log.base.index, lastIndex, committed, persisted, applied };
  return { id, role, term, vote, leader, transferee, configuration, ...marks, peers };
}
