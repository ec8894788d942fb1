/**
 * Caches the decoded newest versions of recently read or written keys, so that hot keys need no storage read. It
 * approximates LRU with two generations: when the younger is full, it becomes the older, and the older is dropped.
 */

import { assert } from "../../base/assert.ts";
import type { StoredKeyValue } from "../model.ts";
import type { Slot } from "./key-table.ts";
import { VERSION_SLABS } from "./storage.ts";

/** The limit for each of the cache's two generations. */
const BYTES_MAX = 4 * 1024 * 1024;
const COPIED_MAX_BYTES = 1024;

export class RecentCache {
  #younger = new Map<Slot, StoredKeyValue>();
  #older = new Map<Slot, StoredKeyValue>();
  /** Bytes added to the younger generation, including values that were replaced since. */
  #bytes = 0;
  /** No higher slot was ever cached. New keys usually have such a slot, which spares `forget` the lookups. */
  #highest = -1;
  readonly #keysMax: number;

  constructor(keysMax: number) {
    this.#keysMax = keysMax;
  }

  /** Returns the cached newest version of a live key, or null on a miss. `main` is its expected mod revision. */
  get(slot: Slot, main: number): StoredKeyValue | null {
    const kv = this.#younger.get(slot) ?? this.#older.get(slot);
    if (kv === undefined) return null;
    assert(kv.modRevision === main, "the cached version is the newest", { main });
    return kv;
  }

  /** Like `get`, for a point read, which keeps the version in the younger generation. */
  use(slot: Slot, main: number): StoredKeyValue | null {
    const young = this.#younger.get(slot);
    const kv = young ?? this.#older.get(slot);
    if (kv === undefined) return null;
    assert(kv.modRevision === main, "the cached version is the newest", { main });
    if (young === undefined) this.keep(slot, moved(kv));
    return kv;
  }

  /** Caches `kv` as the key's newest version. */
  keep(slot: Slot, kv: StoredKeyValue): void {
    this.#younger.set(slot, kv);
    if (slot > this.#highest) this.#highest = slot;
    this.#bytes += kv.key.length + kv.value.length;
    if (this.#younger.size < this.#keysMax && this.#bytes < BYTES_MAX) return;
    this.#older = this.#younger;
    this.#younger = new Map();
    this.#bytes = 0;
  }

  /** Evicts a key that was deleted, or whose new version is not cached. */
  forget(slot: Slot): void {
    if (slot > this.#highest) return;
    this.#younger.delete(slot);
    this.#older.delete(slot);
  }
}

/** Copies a small version, which would outlive the others in its slab. A large one has a buffer of its own. */
function moved(kv: StoredKeyValue): StoredKeyValue {
  const { key, createRevision, modRevision, version, value, lease } = kv;
  if (key.length + value.length > COPIED_MAX_BYTES) return kv;
  return {
    key: VERSION_SLABS.copy(key),
    createRevision,
    modRevision,
    version,
    value: VERSION_SLABS.copy(value),
    lease,
  };
}
