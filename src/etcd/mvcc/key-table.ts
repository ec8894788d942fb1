/**
 * The version history of every key, like etcd's keyIndex: it finds the version at a revision without reading a value. A
 * change is four numbers. Each key's newest change is a row of a typed array, because most keys have only one; older
 * changes are in a per-key list. A deletion is a change with version 0, after which versions restart at 1.
 *
 * A key is identified by its slot, the number of its row, which is reused after its removal. Slots are allocated in
 * chunks, so growing copies nothing and never stalls the event loop. There is no object per key, because a million of
 * them would slow down garbage collection.
 *
 * Compaction at revision r keeps each key's newest change at or below r, and all later ones. It keeps such a tombstone
 * only if it is exactly at r, so that a watcher that starts at r sees it (etcd since 3.5.16).
 */
import { assert } from "../../base/assert.ts";
import { LOCATION_WORDS } from "../backend/backend.ts";
import { KeyArena } from "./key-arena.ts";

/** One change of a key. */
export interface KeyVersion {
  /** The main and sub revision, under which the value is stored. */
  readonly main: number;
  readonly sub: number;
  /** Main revision of the put that created the key; 0 for a tombstone. */
  readonly created: number;
  /** Puts since creation, from 1; 0 marks a tombstone. */
  readonly version: number;
}

declare const brand: unique symbol;
/** A key's row in the table. */
export type Slot = number & { readonly [brand]: "Slot" };

const CHUNK_BITS = 10;
const CHUNK_SLOTS: number = 1 << CHUNK_BITS;
const POSITION_MASK: number = CHUNK_SLOTS - 1;
/** Array elements per change in a key's history list (`pasts`): main, sub, created, version. */
const STRIDE = 4;

/** A row has three doubles and two words. `SIZE` is the size in bytes of the key's largest version so far. */
const ROW_DOUBLES = 4;
const ROW_WORDS = 8;
const MAIN = 0;
const CREATED = 1;
const VERSION = 2;
const SUB = 6;
const SIZE = 7;

/** Receives the bits that `prefetch` loads, because V8 removes a load whose result is unused. */
const PREFETCHED = new Int32Array(1);

class Chunk {
  readonly keys: KeyArena = new KeyArena(CHUNK_SLOTS);
  /** Two views of the same rows. A row keeps a key's numbers in one cache line, since a range may visit any slots. */
  readonly doubles: Float64Array = new Float64Array(CHUNK_SLOTS * ROW_DOUBLES);
  readonly words: Uint32Array = new Uint32Array(this.doubles.buffer);
  /** Per key, its older changes as (main, sub, created, version), or null if it has none. Allocated on first use. */
  pasts: (number[] | null)[] | null = null;
  /** Per key, where the storage last found its newest value. Allocated when a range first reads one of the keys. */
  locations: Uint32Array | null = null;
  /** Per key, 1 if its last put had a lease. Allocated for the first such put. */
  leased: Uint8Array | null = null;
}

export class KeyTable {
  readonly #chunks: Chunk[] = [];
  /** The slots of removed keys, available for reuse. */
  readonly #free: Slot[] = [];
  #end = 0;
  #liveKeys = 0;

  /** Number of keys in the table, including those whose newest change is a tombstone. */
  get size(): number {
    return this.#end - this.#free.length;
  }

  /** Number of keys that are not deleted. */
  get liveKeys(): number {
    return this.#liveKeys;
  }

  /** Adds a key with its first known change: a put, or the oldest change that compaction has left. */
  add(name: Uint8Array, { main, sub, created, version }: KeyVersion): Slot {
    const slot = this.#free.pop() ?? (this.#end++ as Slot);
    if (slot >> CHUNK_BITS === this.#chunks.length) this.#chunks.push(new Chunk());
    const chunk = this.#chunkOf(slot);
    chunk.keys.set(slot & POSITION_MASK, name);
    setNewest(chunk, slot & POSITION_MASK, main, sub, created, version);
    if (version > 0) this.#liveKeys++;
    return slot;
  }

  /** Removes a key. Its slot may be reused for another key. */
  remove(slot: Slot): void {
    if (this.version(slot) > 0) this.#liveKeys--;
    const chunk = this.#chunkOf(slot);
    chunk.keys.delete(slot & POSITION_MASK);
    chunk.words[(slot & POSITION_MASK) * ROW_WORDS + SIZE] = 0;
    if (chunk.pasts !== null) chunk.pasts[slot & POSITION_MASK] = null;
    this.#free.push(slot);
  }

  /** Returns a copy of the key's bytes. */
  key(slot: Slot): Uint8Array {
    return this.#chunkOf(slot).keys.copy(slot & POSITION_MASK);
  }

  keyLength(slot: Slot): number {
    return this.#chunkOf(slot).keys.length(slot & POSITION_MASK);
  }

  copyKey(slot: Slot, target: Uint8Array, at: number): void {
    this.#chunkOf(slot).keys.copyTo(slot & POSITION_MASK, target, at);
  }

  /** Returns the key as a latin-1 string (see `keyName`). */
  name(slot: Slot): string {
    return this.#chunkOf(slot).keys.text(slot & POSITION_MASK);
  }

  hasKey(slot: Slot, key: Uint8Array): boolean {
    return this.#chunkOf(slot).keys.equals(slot & POSITION_MASK, key);
  }

  /** Returns a negative number if the slot's key sorts before `key`, 0 if they are equal, else a positive one. */
  compare(slot: Slot, key: Uint8Array): number {
    return this.#chunkOf(slot).keys.compare(slot & POSITION_MASK, key);
  }

  /** See `KeyArena.digit`. `depth` must be below the key's length. */
  digit(slot: Slot, depth: number): number {
    return this.#chunkOf(slot).keys.digit(slot & POSITION_MASK, depth);
  }

  /** The main revision of the key's newest change. */
  main(slot: Slot): number {
    return this.#chunkOf(slot).doubles[(slot & POSITION_MASK) * ROW_DOUBLES + MAIN] as number;
  }

  /** The version of the key's newest change; 0 if the key is deleted. */
  version(slot: Slot): number {
    return this.#chunkOf(slot).doubles[(slot & POSITION_MASK) * ROW_DOUBLES + VERSION] as number;
  }

  newest(slot: Slot): KeyVersion {
    return newestOf(this.#chunkOf(slot), slot & POSITION_MASK);
  }

  oldest(slot: Slot): KeyVersion {
    const past = this.#pastOf(slot);
    return past === null ? this.newest(slot) : changeOf(past, 0);
  }

  /** The array that holds the location of the key's newest value, at `locationAt(slot)`. A change clears it. */
  locations(slot: Slot): Uint32Array {
    const chunk = this.#chunkOf(slot);
    chunk.locations ??= new Uint32Array(CHUNK_SLOTS * LOCATION_WORDS);
    return chunk.locations;
  }

  /** Loads the rows and locations of slots[start, end) into the CPU's cache, in a loop so short that misses overlap. */
  prefetch(slots: readonly Slot[], start: number, end: number): void {
    if (end <= start || (slots[end - 1] as Slot) - (slots[start] as Slot) === end - 1 - start) return;
    let bits = 0;
    for (let i = start; i < end; i++) {
      const slot = slots[i] as Slot;
      const { words, locations } = this.#chunkOf(slot);
      bits |= words[(slot & POSITION_MASK) * ROW_WORDS] as number;
      if (locations !== null) bits |= locations[(slot & POSITION_MASK) * LOCATION_WORDS] as number;
    }
    PREFETCHED[0] = bits;
  }

  locationAt(slot: Slot): number {
    return (slot & POSITION_MASK) * LOCATION_WORDS;
  }

  /** An estimate of the bytes that reading the key takes, at any revision: the size of its largest version. */
  sizeOf(slot: Slot): number {
    return this.#chunkOf(slot).words[(slot & POSITION_MASK) * ROW_WORDS + SIZE] as number;
  }

  /** Records the size of a version of the key, for `sizeOf`. */
  noteSize(slot: Slot, bytes: number): void {
    if (bytes > this.sizeOf(slot)) this.#chunkOf(slot).words[(slot & POSITION_MASK) * ROW_WORDS + SIZE] = bytes;
  }

  /** Whether a live key has a lease. Looking its name up among the leases' keys would cost far more. */
  hasLease(slot: Slot): boolean {
    return this.#chunkOf(slot).leased?.[slot & POSITION_MASK] === 1;
  }

  /** Records whether the key's last put has a lease, for `hasLease`. */
  noteLease(slot: Slot, hasLease: boolean): void {
    const chunk = this.#chunkOf(slot);
    if (hasLease) chunk.leased ??= new Uint8Array(CHUNK_SLOTS);
    if (chunk.leased !== null) chunk.leased[slot & POSITION_MASK] = hasLease ? 1 : 0;
  }

  /** Number of changes recorded for the key, at least 1. */
  changes(slot: Slot): number {
    return pastSize(this.#pastOf(slot)) + 1;
  }

  put(slot: Slot, main: number, sub: number): void {
    const { version, created } = this.newest(slot);
    this.#change(slot, main, sub, version > 0 ? created : main, version + 1);
  }

  tombstone(slot: Slot, main: number, sub: number): void {
    assert(this.version(slot) > 0, "only a live key can be deleted", { main, sub });
    this.#change(slot, main, sub, 0, 0);
  }

  /** The version current at `revision`; null when the key was absent then. */
  at(slot: Slot, revision: number): KeyVersion | null {
    const change = this.changeAt(slot, revision);
    return change === null || change.version === 0 ? null : change;
  }

  isAliveAt(slot: Slot, revision: number): boolean {
    const chunk = this.#chunkOf(slot);
    const position = slot & POSITION_MASK;
    return (chunk.doubles[position * ROW_DOUBLES + MAIN] as number) <= revision
      ? (chunk.doubles[position * ROW_DOUBLES + VERSION] as number) > 0
      : this.at(slot, revision) !== null;
  }

  /** Returns the last change at or before `revision`, which may be a tombstone, or null if there is none. */
  changeAt(slot: Slot, revision: number): KeyVersion | null {
    if (this.main(slot) <= revision) return this.newest(slot);
    const past = this.#pastOf(slot);
    const at = lastAtOrBefore(past, revision);
    return at === -1 ? null : changeOf(past as number[], at);
  }

  /** Returns how many of the key's oldest changes a compaction at `revision` makes obsolete. */
  obsoleteAt(slot: Slot, revision: number): number {
    const past = this.#pastOf(slot);
    if (past === null && this.version(slot) > 0) return 0;
    const size = pastSize(past);
    const last = this.main(slot) <= revision ? size : lastAtOrBefore(past, revision);
    if (last === -1) return 0;
    const { main, version } = last === size ? this.newest(slot) : changeOf(past as number[], last);
    return version === 0 && main < revision ? last + 1 : last;
  }

  /** Slots are below this number. The slot of a removed key still has its last change, a tombstone. */
  get slotsEnd(): number {
    return this.#end;
  }

  /** Visits the key's changes up to revision `upTo`, except for its version at revision `at`, which is not earlier. */
  eachOutdated(slot: Slot, upTo: number, at: number, visit: (main: number, sub: number) => void): void {
    const past = this.#pastOf(slot);
    if (past === null && this.version(slot) > 0) return;
    const current = this.at(slot, at);
    const size = pastSize(past);
    for (let position = 0; position <= size; position++) {
      const { main, sub } = position === size ? this.newest(slot) : changeOf(past as number[], position);
      if (main > upTo) return;
      if (main !== current?.main || sub !== current.sub) visit(main, sub);
    }
  }

  /** Removes the oldest `count` changes, but never the newest, and calls `onDropped` for each. */
  dropOldest(slot: Slot, count: number, onDropped: (change: KeyVersion) => void): void {
    const past = this.#pastOf(slot);
    const size = pastSize(past);
    const dropped = Math.min(count, size);
    if (past === null || dropped === 0) return;
    for (let at = 0; at < dropped; at++) onDropped(changeOf(past, at));
    if (dropped < size) past.splice(0, dropped * STRIDE);
    else this.#setPast(slot, null);
  }

  #change(slot: Slot, main: number, sub: number, created: number, version: number): void {
    const before = this.newest(slot);
    assert(main > before.main || (main === before.main && sub > before.sub), "revisions of a key ascend", {
      main,
      sub,
    });
    const past = this.#pastOf(slot);
    if (past === null) this.#setPast(slot, [before.main, before.sub, before.created, before.version]);
    else past.push(before.main, before.sub, before.created, before.version);
    setNewest(this.#chunkOf(slot), slot & POSITION_MASK, main, sub, created, version);
    this.#liveKeys += Math.sign(version) - Math.sign(before.version);
  }

  #chunkOf(slot: Slot): Chunk {
    return this.#chunks[slot >> CHUNK_BITS] as Chunk;
  }

  #pastOf(slot: Slot): number[] | null {
    return this.#chunkOf(slot).pasts?.[slot & POSITION_MASK] ?? null;
  }

  #setPast(slot: Slot, past: number[] | null): void {
    const chunk = this.#chunkOf(slot);
    chunk.pasts ??= new Array<number[] | null>(CHUNK_SLOTS).fill(null);
    chunk.pasts[slot & POSITION_MASK] = past;
  }
}

function newestOf(chunk: Chunk, position: number): KeyVersion {
  return {
    main: chunk.doubles[position * ROW_DOUBLES + MAIN] as number,
    sub: chunk.words[position * ROW_WORDS + SUB] as number,
    created: chunk.doubles[position * ROW_DOUBLES + CREATED] as number,
    version: chunk.doubles[position * ROW_DOUBLES + VERSION] as number,
  };
}

function setNewest(chunk: Chunk, position: number, main: number, sub: number, created: number, version: number): void {
  chunk.doubles[position * ROW_DOUBLES + MAIN] = main;
  chunk.words[position * ROW_WORDS + SUB] = sub;
  chunk.doubles[position * ROW_DOUBLES + CREATED] = created;
  chunk.doubles[position * ROW_DOUBLES + VERSION] = version;
  chunk.locations?.fill(0, position * LOCATION_WORDS, (position + 1) * LOCATION_WORDS);
  assert(chunk.words[position * ROW_WORDS + SUB] === sub, "a revision has less than 2^32 changes", { sub });
}

function pastSize(past: readonly number[] | null): number {
  return past === null ? 0 : past.length / STRIDE;
}

function changeOf(past: readonly number[], position: number): KeyVersion {
  const at = position * STRIDE;
  return {
    main: past[at] as number,
    sub: past[at + 1] as number,
    created: past[at + 2] as number,
    version: past[at + 3] as number,
  };
}

/** Returns the position of the last change with a main revision <= `revision`, or -1 if there is none. */
function lastAtOrBefore(past: readonly number[] | null, revision: number): number {
  if (past === null) return -1;
  let low = -1;
  let high = past.length / STRIDE - 1;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    if ((past[middle * STRIDE] as number) <= revision) low = middle;
    else high = middle - 1;
  }
  return low;
}
