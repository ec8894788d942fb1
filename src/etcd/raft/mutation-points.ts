/**
 * The Raft core's safety-critical decisions, as replaceable pure functions. Section numbers refer to the Raft paper
 * unless they name the dissertation.
 */
import { type LogIndex, type MemberId, NO_MEMBER, type Term } from "../../base/ids.ts";
import type { Configuration, LogBase } from "../model.ts";
import { isMajority, majority, type QuorumSize } from "./quorum.ts";

/** The index and term of a log entry. */
export interface LogPosition {
  readonly index: LogIndex;
  readonly term: Term;
}

/** A voter's state when `candidate` requests its vote in the current term. */
export interface Ballot {
  readonly vote: MemberId;
  readonly leader: MemberId;
  readonly candidate: MemberId;
}

/**
 * Production uses `CORRECT_RAFT`. A mutant (a deliberately broken server) replaces one function and shares all other
 * code.
 */
export interface RaftMutationPoints {
  /** How many voters elect a leader, keep it in office and commit an entry: a majority (section 5.2). */
  readonly quorumOf: QuorumSize;
  /** Whether a member campaigns: once its election timeout has elapsed, with or without a leader (section 5.2). */
  readonly hasTimedOut: (elapsedTicks: number, timeoutTicks: number, leader: MemberId) => boolean;
  /** Whether a vote may be granted: one per term, and none once the term's leader is known (section 5.2). */
  readonly mayVote: (ballot: Ballot) => boolean;
  /**
   * Whether a candidate's log is at least as up-to-date: compares the last terms, then the last indexes (section
   * 5.4.1).
   */
  readonly logUpToDate: (candidate: LogPosition, own: LogPosition) => boolean;
  /** Whether a member's vote counts: a voter's does, a learner's does not (dissertation, section 4.2.1). */
  readonly voteCounts: (configuration: Configuration, member: MemberId) => boolean;
  /**
   * The append consistency check: the local term at the previous index (null if absent) must equal the leader's
   * (section 5.3).
   */
  readonly matches: (own: Term | null, leaders: Term) => boolean;
  /** Whether a leader's entry replaces the local one and all after it: only if their terms differ (section 5.3). */
  readonly conflicts: (own: Term, leaders: Term) => boolean;
  /** Whether a leader may commit an entry by counting replicas: only in its own term (section 5.4.2, figure 8). */
  readonly mayCommit: (entryTerm: Term, ownTerm: Term) => boolean;
  /** Whether a ReadIndex round is confirmed: a majority of voters has responded (dissertation, section 6.4). */
  readonly readConfirmed: (voters: readonly MemberId[], answered: ReadonlySet<MemberId>) => boolean;
  /** Whether a leader may send TimeoutNow: only if the target has the whole log (dissertation, section 3.10). */
  readonly transferReady: (match: LogIndex, last: LogIndex) => boolean;
  /**
   * Whether a membership change may start: the previous one and an entry of this term are committed (dissertation,
   * section 4.1).
   */
  readonly mayChange: (changedAt: LogIndex, committed: LogPosition, ownTerm: Term) => boolean;
  /** Selects the configuration after a snapshot is installed. The correct implementation returns the snapshot's. */
  readonly configurationOf: (snapshot: LogBase, before: Configuration) => Configuration;
}

export const CORRECT_RAFT: RaftMutationPoints = {
  quorumOf: majority,
  hasTimedOut: (elapsedTicks, timeoutTicks) => elapsedTicks >= timeoutTicks,
  mayVote: ({ vote, leader, candidate }) => vote === candidate || (vote === NO_MEMBER && leader === NO_MEMBER),
  logUpToDate: (candidate, own) =>
    candidate.term > own.term || (candidate.term === own.term && candidate.index >= own.index),
  voteCounts: ({ voters }, member) => voters.includes(member),
  matches: (own, leaders) => own === leaders,
  conflicts: (own, leaders) => own !== leaders,
  mayCommit: (entryTerm, ownTerm) => entryTerm === ownTerm,
  readConfirmed: isMajority,
  transferReady: (match, last) => match === last,
  mayChange: (changedAt, committed, ownTerm) => changedAt <= committed.index && committed.term === ownTerm,
  configurationOf: (snapshot) => snapshot.configuration,
};
