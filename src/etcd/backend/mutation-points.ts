/**
 * The backend's mutation points: pure functions that a mutant (a deliberately broken server) replaces, like those in
 * `raft/mutation-points.ts`. Production code uses `CORRECT_BACKEND`.
 */
export interface BackendMutationPoints {
  /**
   * Whether an LMDB file with this many free-page lists needs a small first commit, which avoids a crash in lmdb 3.5.6
   * (see `openToWrite`).
   */
  readonly needsFreeList: (lists: number) => boolean;
  /** Called when a defragmented copy is synced and about to replace the file. Only failpoints set it. */
  readonly beforeRename?: () => void;
}

export const CORRECT_BACKEND: BackendMutationPoints = {
  needsFreeList: (lists) => lists === 0,
};
