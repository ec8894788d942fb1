/**
 * Replays WAL batches in order, from the oldest remaining segment, into Raft state. No I/O. Throws `WalDamageError`.
 */
import { assert } from "../../base/assert.ts";
import type { LogIndex, MemberId, Term } from "../../base/ids.ts";
import type { Entry, HardState } from "../model.ts";
import type { SnapshotRecord, WalBatch } from "./record.ts";
import { WalDamageError } from "./segment.ts";

export interface Replayed {
  /** All zeros if no hard state was written. `commit` lies between the snapshot's index and the last entry's. */
  readonly hardState: HardState;
  /** The snapshot after which the log starts; null if it starts at index 1. */
  readonly snapshot: SnapshotRecord | null;
  /** The contiguous entries after the snapshot. */
  readonly entries: readonly Entry[];
}

const NO_HARD_STATE: HardState = { term: 0 as Term, vote: 0n as MemberId, commit: 0 as LogIndex };

export class Replay {
  /** Entries up to this index are compacted: already removed, or no longer needed. */
  #base: number;
  #lastIndex: number;
  #entries: Entry[] = [];
  #hardState: HardState | null = null;
  #snapshot: SnapshotRecord | null = null;

  /** `firstIndex` is the first index of the oldest segment. */
  constructor(firstIndex: LogIndex) {
    this.#base = firstIndex - 1;
    this.#lastIndex = this.#base;
  }

  apply({ snapshot, entries, hardState }: WalBatch): void {
    if (snapshot != null) this.#applySnapshot(snapshot);
    for (const entry of entries) {
      if (entry.index < 1 || entry.index > this.#lastIndex + 1)
        throw inconsistent(`entry ${entry.index} follows entry ${this.#lastIndex}`);
      this.#lastIndex = entry.index;
      this.#entries.length = Math.min(this.#entries.length, Math.max(0, entry.index - this.#base - 1));
      // Skip an overwrite of an index that belongs to a removed segment.
      if (entry.index > this.#base) this.#entries.push(entry);
    }
    if (hardState !== null) this.#hardState = hardState;
  }

  #applySnapshot(snapshot: SnapshotRecord): void {
    const { index } = snapshot.base;
    this.#snapshot = snapshot;
    // A snapshot in an empty log is the cluster's bootstrap state.
    if (snapshot.kind === "received" || this.#lastIndex === 0) {
      this.#entries = [];
      this.#base = index;
      this.#lastIndex = index;
    } else if (index > this.#base) {
      if (index > this.#lastIndex) throw inconsistent(`it is compacted at ${index} and ends at ${this.#lastIndex}`);
      this.#entries.splice(0, index - this.#base);
      this.#base = index;
    }
  }

  /** Returns the last missing index if no snapshot covers the entries before the first segment, else null. */
  get missingUpTo(): number | null {
    return (this.#snapshot?.base.index ?? 0) === this.#base ? null : this.#base;
  }

  finish(): Replayed {
    assert(this.missingUpTo === null, "a log is complete before it is used", { missing: this.missingUpTo });
    const saved = this.#hardState ?? NO_HARD_STATE;
    if (saved.commit > this.#lastIndex)
      throw inconsistent(`its commit index is ${saved.commit}, its last entry ${this.#lastIndex}`);
    const hardState = { ...saved, commit: Math.max(saved.commit, this.#base) as LogIndex };
    return { hardState, snapshot: this.#snapshot, entries: this.#entries };
  }
}

/** An error for a log with valid checksums but contents that no correct member writes. */
function inconsistent(why: string): WalDamageError {
  return new WalDamageError(`the log is corrupt: ${why}`);
}
