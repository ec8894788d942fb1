/**
 * The hashes of the most recent compactions. As in etcd, a compaction first hashes the store at its revision, and
 * HashKV at that revision then keeps the result that it had before the compaction. The hashes are in memory only.
 */
import { type HashedState, type HashSlices, hashSlices, type RevisionHash } from "./hash.ts";

/** etcd's `hashStorageMaxSize`. */
const HASHES_MAX = 10;

export class CompactionHashes {
  /** Oldest first. */
  readonly #hashes: RevisionHash[] = [];
  #pending: { readonly revision: number; readonly slices: HashSlices } | null = null;

  /** The revision that is being hashed, or null. Nothing may be removed from the store meanwhile. */
  get pendingRevision(): number | null {
    return this.#pending?.revision ?? null;
  }

  /** Starts a hash, which `advance` computes. */
  begin(state: HashedState): void {
    this.#pending = { revision: state.revision, slices: hashSlices(state) };
  }

  /** Hashes one slice, if a hash is pending. Throws if the storage is damaged, which abandons the hash. */
  advance(): void {
    const pending = this.#pending;
    if (pending === null) return;
    this.#pending = null;
    const slice = pending.slices.next();
    if (slice.done !== true) this.#pending = pending;
    else if (this.#hashes.push(slice.value) > HASHES_MAX) this.#hashes.shift();
  }

  /** Drops the pending hash, whose storage is about to be replaced. */
  abandon(): void {
    this.#pending = null;
  }

  /**
   * Returns the hash of the compaction at `revision`, or null if there is none. A pending one is completed here, with
   * `pause` between slices, because a long read may be delaying the compaction.
   */
  async at(revision: number, pause: () => Promise<void>): Promise<RevisionHash | null> {
    while (this.pendingRevision === revision) {
      this.advance();
      await pause();
    }
    return this.#hashes.find(({ hashRevision }) => hashRevision === revision) ?? null;
  }
}
