/**
 * Rebuilds the key index from the records of the `key` bucket. The pass that verifies the store's file can supply them,
 * which saves reading and verifying the file again. Otherwise they come from a scan of the storage.
 */
import { assert } from "../../base/assert.ts";
import { bytesAfter } from "../../base/bytes.ts";
import type { Revision } from "../../base/ids.ts";
import { KNOBS, type Knobs } from "../knobs.ts";
import { KeyIndex } from "./key-index.ts";
import type { Slot } from "./key-table.ts";
import { isTombstoneKey, mainOf, subOf } from "./revision-key.ts";
import { KEY_BUCKET, type StoreStorage } from "./storage.ts";
import { readHead } from "./stored-head.ts";

export interface LoadOptions {
  /** Awaited between slices, so that other work can run. */
  readonly pause: () => Promise<void>;
  /** Called for each key whose newest version has a lease, to rebuild the leases' attachments. */
  readonly changed?: (key: Uint8Array, lease: bigint) => void;
  /** A loader that was given either all records of the storage's `key` bucket, or none. */
  readonly loader?: IndexLoader | undefined;
}

export interface LoadedIndex {
  readonly index: KeyIndex;
  /** The last revision that has a change, or 0. */
  readonly revision: Revision;
}

/** Leased keys to report between two pauses. */
const LEASES_PER_SLICE = 2000;

export class IndexLoader {
  readonly #index = new KeyIndex();
  readonly #leases = new Map<Slot, bigint>();
  #revision = 0;
  #failure: { readonly error: unknown } | null = null;

  /**
   * Adds the next record in revision order; its bytes need only be valid during the call. Never throws: the record may
   * be corrupt, which its reader finds out later and reports better. If it does not, `finish` throws the error.
   */
  readonly add = (key: Uint8Array, value: Uint8Array): void => {
    if (this.#failure !== null) return;
    try {
      this.#addChange(key, value);
    } catch (error) {
      this.#failure = { error };
    }
  };

  /** Completes the index, from `storage` if no record was added. Call it once. */
  async finish(
    storage: StoreStorage,
    { pause, changed }: LoadOptions,
    slice: Knobs["scan"] = KNOBS.scan,
  ): Promise<LoadedIndex> {
    if (this.#failure !== null) throw this.#failure.error;
    const index = this.#index;
    if (index.size === 0) await this.#scan(storage, pause, slice);
    for (const _ of index.order()) await pause();
    let reported = 0;
    for (const [slot, lease] of this.#leases) {
      index.table.noteLease(slot, true);
      changed?.(index.table.key(slot), lease);
      if (++reported % LEASES_PER_SLICE === 0) await pause();
    }
    this.#leases.clear();
    return { index, revision: this.#revision as Revision };
  }

  async #scan(storage: StoreStorage, pause: () => Promise<void>, slice: Knobs["scan"]): Promise<void> {
    for (let from: Uint8Array = new Uint8Array(0); ; await pause()) {
      const last = storage.scan(KEY_BUCKET, { from, ...slice }, (key, value) => this.#addChange(key, value));
      if (last === null) return;
      from = bytesAfter(last);
    }
  }

  /** After a compaction, a key's first change may be any put or tombstone. */
  #addChange(revisionKey: Uint8Array, value: Uint8Array): void {
    const { key, created, version, lease } = readHead(value);
    assert((version === 0) === isTombstoneKey(revisionKey), "a tombstone is marked in its key");
    const main = mainOf(revisionKey);
    const sub = subOf(revisionKey);
    const index = this.#index;
    const keysBefore = index.size;
    const slot = index.fill(key, { main, sub, created, version });
    if (index.size === keysBefore) {
      if (version === 0) index.table.tombstone(slot, main, sub);
      else index.table.put(slot, main, sub);
      const newest = index.table.newest(slot);
      assert(
        newest.version === version && newest.created === created,
        "a stored change has the version and create revision that the index expects",
        { main },
      );
      this.#leases.delete(slot);
    }
    index.table.noteSize(slot, value.length);
    if (lease !== 0n) this.#leases.set(slot, lease);
    this.#revision = main;
  }
}
