/**
 * A hash index from key to slot for point reads and writes, at a quarter of the cost of a tree lookup. It is sharded
 * into many small open-addressing tables, because resizing one large table would stall the event loop.
 */
import { assert } from "../../base/assert.ts";
import type { Slot } from "./key-table.ts";

const SHARD_BITS = 8;
const SHARDS: number = 1 << SHARD_BITS;
const INITIAL_CAPACITY = 16;
const FLUSH_SLICE_KEYS = 50_000;

export class HashIndex {
  readonly #isOf: (slot: Slot, key: Uint8Array) => boolean;
  /** A shard is created on first use, because creating all of them would be most of the cost of a small store. */
  readonly #shards: (Shard | null)[] = new Array<Shard | null>(SHARDS).fill(null);

  /** `hasKey` tests whether a slot holds the given key. */
  constructor(hasKey: (slot: Slot, key: Uint8Array) => boolean) {
    this.#isOf = hasKey;
  }

  get(key: Uint8Array, hash: number = hashOf(key)): Slot | null {
    const shard = this.#shardOf(hash);
    if (shard.queued > 0) shard.flush();
    for (let at = shard.first(hash); ; at = shard.after(at)) {
      const slot = shard.slotAt(at);
      if (slot === null) return null;
      if (shard.hashAt(at) === hash && this.#isOf(slot, key)) return slot;
    }
  }

  /** Adds a key, which must not be present. */
  add(key: Uint8Array, slot: Slot): void {
    const hash = hashOf(key);
    this.#shardOf(hash).add(hash, slot);
  }

  /**
   * Like `add`, but waits until the key's shard is next searched or flushed. Adding many keys to one shard at once is
   * several times as fast, because the shard stays in the CPU's cache. Call `flush` before `remove`.
   */
  queue(hash: number, slot: Slot): void {
    this.#shardOf(hash).queue(hash, slot);
  }

  /** Adds all queued keys, and yields after every few thousand. */
  *flush(): Generator<void> {
    let added = 0;
    for (const shard of this.#shards) {
      if (shard === null) continue;
      added += shard.queued;
      shard.flush();
      if (added < FLUSH_SLICE_KEYS) continue;
      added = 0;
      yield;
    }
  }

  /** Removes a key, which must be present with this slot. */
  remove(key: Uint8Array, slot: Slot): void {
    const hash = hashOf(key);
    this.#shardOf(hash).remove(hash, slot);
  }

  #shardOf(hash: number): Shard {
    const index = hash >>> (32 - SHARD_BITS);
    this.#shards[index] ??= new Shard();
    return this.#shards[index];
  }
}

/** One hash table with linear probing. */
class Shard {
  /** Two words per entry: the hash, then slot + 1 (0 marks a free entry). */
  #entries: Int32Array = new Int32Array(2 * INITIAL_CAPACITY);
  #mask = INITIAL_CAPACITY - 1;
  #count = 0;
  /** The hash and slot of each key that is yet to be added. */
  #queue: Int32Array = new Int32Array(2);
  queued = 0;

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
    this.#reserve(1);
    this.#place(hash, slot);
  }

  queue(hash: number, slot: Slot): void {
    if (2 * this.queued === this.#queue.length) {
      const larger = new Int32Array(2 * this.#queue.length);
      larger.set(this.#queue);
      this.#queue = larger;
    }
    this.#queue[2 * this.queued] = hash;
    this.#queue[2 * this.queued++ + 1] = slot;
  }

  flush(): void {
    const queue = this.#queue;
    this.#reserve(this.queued);
    for (let i = 0; i < 2 * this.queued; i += 2) this.#place(queue[i] as number, queue[i + 1] as Slot);
    this.queued = 0;
    if (queue.length > INITIAL_CAPACITY) this.#queue = new Int32Array(2);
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

  /** Counts `added` more entries, and grows the table to keep its load factor at or below 3/4. */
  #reserve(added: number): void {
    this.#count += added;
    let capacity = this.#mask + 1;
    while (this.#count * 4 > capacity * 3) capacity *= 2;
    if (capacity > this.#mask + 1) this.#grow(capacity);
  }

  #grow(capacity: number): void {
    const before = this.#entries;
    this.#entries = new Int32Array(2 * capacity);
    this.#mask = capacity - 1;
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
