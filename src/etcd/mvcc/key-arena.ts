/**
 * Stores the bytes of a fixed number of keys contiguously in one buffer. A million separate strings or arrays would
 * take twice the memory and slow down every garbage collection.
 */
import { assert } from "../../base/assert.ts";

/** Up to this size, the buffer is preallocated with space for all of the arena's keys. */
const SMALL_BYTES = 64 * 1024;

/** The number of key bytes in one digit of a radix sort. */
export const DIGIT_BYTES = 3;

export class KeyArena {
  readonly #starts: Uint32Array;
  readonly #lengths: Uint32Array;
  #bytes: Uint8Array = new Uint8Array(0);
  /** The offset at which the next key is written. */
  #end = 0;
  #count = 0;
  /** Bytes before `#end` that belong to deleted keys. */
  #wasted = 0;

  constructor(capacity: number) {
    this.#starts = new Uint32Array(capacity);
    this.#lengths = new Uint32Array(capacity);
  }

  /** Stores a key at `position`, which must be free. */
  set(position: number, key: Uint8Array): void {
    const { length } = key;
    assert(length > 0 && this.#lengths[position] === 0, "a key is not empty, and its position is free", { position });
    this.#count++;
    if (this.#end + length > this.#bytes.length) this.#reallocate(length);
    this.#bytes.set(key, this.#end);
    this.#starts[position] = this.#end;
    this.#lengths[position] = length;
    this.#end += length;
  }

  /** Frees `position`, which must hold a key. */
  delete(position: number): void {
    const length = this.#lengths[position] as number;
    assert(length > 0, "a deleted key is present", { position });
    this.#lengths[position] = 0;
    this.#count--;
    this.#wasted += length;
  }

  /** Returns a copy of the key, unaffected by later changes to the buffer. */
  copy(position: number): Uint8Array {
    const start = this.#starts[position] as number;
    return Uint8Array.prototype.slice.call(this.#bytes, start, start + (this.#lengths[position] as number));
  }

  length(position: number): number {
    return this.#lengths[position] as number;
  }

  copyTo(position: number, target: Uint8Array, at: number): void {
    const bytes = this.#bytes;
    const start = this.#starts[position] as number;
    const length = this.#lengths[position] as number;
    for (let i = 0; i < length; i++) target[at + i] = bytes[start + i] as number;
  }

  text(position: number): string {
    const start = this.#starts[position] as number;
    return Buffer.prototype.latin1Slice.call(this.#bytes, start, start + (this.#lengths[position] as number));
  }

  equals(position: number, key: Uint8Array): boolean {
    const { length } = key;
    if (this.#lengths[position] !== length) return false;
    const bytes = this.#bytes;
    const start = this.#starts[position] as number;
    // Compare from the end, because keys often share a prefix.
    for (let i = length - 1; i >= 0; i--) if (bytes[start + i] !== key[i]) return false;
    return true;
  }

  /**
   * Returns a negative number if the key at `position` sorts before `key`, 0 if they are equal, else a positive one.
   */
  compare(position: number, key: Uint8Array): number {
    const bytes = this.#bytes;
    const start = this.#starts[position] as number;
    const length = this.#lengths[position] as number;
    const shared = Math.min(length, key.length);
    for (let i = 0; i < shared; i++) {
      const difference = (bytes[start + i] as number) - (key[i] as number);
      if (difference !== 0) return difference;
    }
    return length - key.length;
  }

  /**
   * The key's `DIGIT_BYTES` bytes from `depth` on, as a number that sorts like them. Its lowest bits count the bytes
   * that are left, up to one more, so that a key sorts before its extension with zeros.
   */
  digit(position: number, depth: number): number {
    const start = (this.#starts[position] as number) + depth;
    const left = (this.#lengths[position] as number) - depth;
    let digit = 0;
    for (let i = 0; i < DIGIT_BYTES; i++) digit = (digit << 8) | (i < left ? (this.#bytes[start + i] as number) : 0);
    return (digit << 3) | Math.min(left, DIGIT_BYTES + 1);
  }

  /**
   * Moves the live keys to a new buffer, with space for `length` more bytes and for average-sized keys at the free
   * positions.
   */
  #reallocate(length: number): void {
    const needed = this.#end - this.#wasted + length;
    const expected = Math.ceil((needed / this.#count) * this.#starts.length);
    const moved = new Uint8Array(Math.max(needed, Math.min(expected, 2 * needed + SMALL_BYTES)));
    let end = 0;
    for (let position = 0; position < this.#starts.length; position++) {
      const size = this.#lengths[position] as number;
      if (size === 0) continue;
      const start = this.#starts[position] as number;
      moved.set(this.#bytes.subarray(start, start + size), end);
      this.#starts[position] = end;
      end += size;
    }
    this.#bytes = moved;
    this.#end = end;
    this.#wasted = 0;
  }
}
