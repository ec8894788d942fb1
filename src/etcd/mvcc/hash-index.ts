/**
 * A hash index from key to slot for point reads and writes, at a quarter of the cost of a tree lookup. It is sharded
 * into many small open-addressing tables, because resizing one large table would stall the event loop.
 */
import { assert } from "../../base/assert.ts";
import type { Slot } from "./key-table.ts";

const SHARD_BITS = 8;
const SHARDS: number = 1 << SHARD_BITS;
const INITIAL_CAPACITY = 16;

export class HashIndex {
  readonly #isOf: (slot: Slot, key: Uint8Array) => boolean;
  readonly #shards: readonly Shard[] = Array.from({ length: SHARDS }, () => new Shard());

  /** `hasKey` tests whether a slot holds the given key. */
  constructor(hasKey: (slot: Slot, key: Uint8Array) => boolean) {
    this.#isOf = hasKey;
  }

  get(key: Uint8Array, hash: number = hashOf(key)): Slot | null {
    const shard = this.#shardOf(hash);
    for (let at = shard.first(hash); ; at = shard.after(at)) {
      const slot = shard.slotAt(at);
      if (slot === null) return null;
      if (shard.hashAt(at) === hash && this.#isOf(slot, key)) return slot;
    }
  }

  /** Adds a key, which must not be present. */
  add(key: Uint8Array, slot: Slot, hash: number = hashOf(key)): void {
    this.#shardOf(hash).add(hash, slot);
  }

  /** Removes a key, which must be present with this slot. */
  remove(key: Uint8Array, slot: Slot): void {
    const hash = hashOf(key);
    this.#shardOf(hash).remove(hash, slot);
  }

  #shardOf(hash: number): Shard {
    return this.#shards[hash >>> (32 - SHARD_BITS)] as Shard;
  }
}

/** One hash table with linear probing. */
class Shard {
  /** Two words per entry: the hash, then slot + 1 (0 marks a free entry). */
  #entries: Int32Array = new Int32Array(2 * INITIAL_CAPACITY);
  #mask = INITIAL_CAPACITY - 1;
  #count = 0;

  /** Returns the position at which probing for `hash` starts. */
  first(hash: number): number {
    return hash & this.#mask;
  }

  after(at: number): number {
    return (at + 1) & this.#mask;
  }

  hashAt(at: number): number {
    return this.#entries[2 * at] as number;
  }

  /** Returns null if the entry is free. */
  slotAt(at: number): Slot | null {
    const entry = this.#entries[2 * at + 1] as number;
    return entry === 0 ? null : ((entry - 1) as Slot);
  }

  add(hash: number, slot: Slot): void {
    this.#count++;
    // Keep the load factor at or below 3/4.
    if (this.#count * 8 > this.#entries.length * 3) this.#grow();
    this.#place(hash, slot);
  }

  remove(hash: number, slot: Slot): void {
    let free = this.first(hash);
    while (this.slotAt(free) !== slot) {
      assert(this.slotAt(free) !== null, "a removed key is present");
      free = this.after(free);
    }
    // Backward-shift deletion: move displaced entries into the gap.
    for (let at = this.after(free); this.slotAt(at) !== null; at = this.after(at)) {
      const home = this.first(this.hashAt(at));
      if (((at - home) & this.#mask) < ((at - free) & this.#mask)) continue;
      this.#set(free, this.hashAt(at), this.slotAt(at) as Slot);
      free = at;
    }
    this.#entries[2 * free + 1] = 0;
    this.#count--;
  }

  #place(hash: number, slot: Slot): void {
    let at = this.first(hash);
    while (this.slotAt(at) !== null) at = this.after(at);
    this.#set(at, hash, slot);
  }

  #set(at: number, hash: number, slot: Slot): void {
    this.#entries[2 * at] = hash;
    this.#entries[2 * at + 1] = slot + 1;
  }

  #grow(): void {
    const before = this.#entries;
    this.#entries = new Int32Array(2 * before.length);
    this.#mask = before.length - 1;
    for (let i = 0; i < before.length; i += 2) {
      const entry = before[i + 1] as number;
      if (entry !== 0) this.#place(before[i] as number, (entry - 1) as Slot);
    }
  }
}

/** FNV-1a, followed by MurmurHash3's finalizer for better bit mixing. */
export function hashOf(key: Uint8Array): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ (key[i] as number), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}
