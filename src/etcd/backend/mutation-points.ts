/**
 * What keeps a store's file usable, one question each, as `raft/decisions.ts` has the core's. A store is opened with `SOUND`; servers that
 * are broken on purpose (mutants) replace one entry. All are pure.
 */
export interface BackendDecisions {
  /** Whether a database with so many lists of free pages has to get a first one before anything else is written to it (lmdb.ts). */
  readonly needsFreeList: (lists: number) => boolean;
}

export const SOUND: BackendDecisions = {
  needsFreeList: (lists) => lists === 0,
};
