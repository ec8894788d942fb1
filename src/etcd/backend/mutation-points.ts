/**
 * The backend's mutation points: pure functions that a mutant (a deliberately broken server) replaces, like those in
 * `raft/mutation-points.ts`. Production code uses `CORRECT_BACKEND`.
 */
export interface BackendMutationPoints {
  /** Whether a database with this number of free lists needs a small commit before any other (see `openToWrite`). */
  readonly needsFreeList: (lists: number) => boolean;
}

export const CORRECT_BACKEND: BackendMutationPoints = {
  needsFreeList: (lists) => lists === 0,
};
