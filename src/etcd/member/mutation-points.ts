import type { LogIndex } from "../../base/ids.ts";
import type { InternalRaftRequest } from "../../proto/gen/etcdserverpb.ts";
import type { StoreEvent } from "../model.ts";

/**
 * The member's own safety, one question each, as `raft/decisions.ts` has the core's. A member is started with `CAREFUL`; servers
 * that are broken on purpose (mutants) replace one entry. All are pure.
 */
export interface MemberMutationPoints {
  /** Whether a read that a quorum confirmed at `index` may be answered: once everything up to there is applied here (D4). */
  readonly mayRead: (index: LogIndex, applied: LogIndex) => boolean;
  /** The last entry that counts as applied at a start, given the last whose effects are in the store. */
  readonly resumeAt: (stored: LogIndex) => LogIndex;
  /** What a committed command is carried out as: as it is. */
  readonly toApply: (command: InternalRaftRequest) => InternalRaftRequest;
  /** What watchers are told of a revision's changes: all, in order. */
  readonly toPublish: (changes: readonly StoreEvent[]) => readonly StoreEvent[];
}

export const CORRECT_MEMBER: MemberMutationPoints = {
  mayRead: (index, applied) => index <= applied,
  resumeAt: (stored) => stored,
  toApply: (command) => command,
  toPublish: (changes) => changes,
};
