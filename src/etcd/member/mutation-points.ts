/** The member's safety-critical decisions, as replaceable pure functions (raft/mutation-points.ts has the core's). */
import type { LogIndex } from "../../base/ids.ts";
import type { InternalRaftRequest } from "../../proto/gen/etcdserverpb.ts";
import type { StoreEvent } from "../model.ts";

/** Production uses `CORRECT_MEMBER`. A mutant (a deliberately broken server) replaces one function. */
export interface MemberMutationPoints {
  /**
   * Whether a read confirmed at `index` may run: only once that index is applied locally (docs/internals/decisions.md,
   * D4).
   */
  readonly mayRead: (index: LogIndex, applied: LogIndex) => boolean;
  /** The applied index to resume from at startup, given the last index in the store. */
  readonly resumeAt: (stored: LogIndex) => LogIndex;
  /** Maps a committed command to the command to apply. The correct implementation returns it unchanged. */
  readonly toApply: (command: InternalRaftRequest) => InternalRaftRequest;
  /** Selects the events of one revision to publish to watchers. The correct implementation returns all, in order. */
  readonly toPublish: (changes: readonly StoreEvent[]) => readonly StoreEvent[];
}

export const CORRECT_MEMBER: MemberMutationPoints = {
  mayRead: (index, applied) => index <= applied,
  resumeAt: (stored) => stored,
  toApply: (command) => command,
  toPublish: (changes) => changes,
};
