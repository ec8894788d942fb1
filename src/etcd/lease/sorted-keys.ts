/** The keys of one lease in byte order, so that a permission check can skip all keys of a permitted range at once. */
import { assert } from "../../base/assert.ts";
import { partitionPoint } from "../../base/partition-point.ts";

/** A larger chunk is split, so a change moves at most this many keys. */
const CHUNK_KEYS = 128;

export class SortedKeys {
  /** The keys in order. No chunk is empty. */
  #chunks: string[][] = [];

  /** Adds a key that is absent. */
  add(key: string): void {
    if (this.#chunks.length === 0) {
      // Most leases have one key, and `push` would reserve room for more.
      this.#chunks = [[key]];
      return;
    }
    const at = Math.min(this.#chunkFrom(key), this.#chunks.length - 1);
    const chunk = this.#chunks[at] as string[];
    chunk.splice(lowerBound(chunk, key), 0, key);
    if (chunk.length > CHUNK_KEYS) this.#chunks.splice(at + 1, 0, chunk.splice(CHUNK_KEYS / 2));
  }

  /** Deletes a key that is present. */
  delete(key: string): void {
    const at = this.#chunkFrom(key);
    const chunk = this.#chunks[at] as string[];
    const position = lowerBound(chunk, key);
    // For an absent key, `position` is that of another key, whose removal would exempt it from permission checks.
    assert(chunk[position] === key, "a deleted key is present");
    chunk.splice(position, 1);
    if (chunk.length === 0) this.#chunks.splice(at, 1);
  }

  /** The lowest key that is not below `from`, or null. */
  firstFrom(from: string): string | null {
    const chunk = this.#chunks[this.#chunkFrom(from)];
    return chunk?.[lowerBound(chunk, from)] ?? null;
  }

  /** The keys must not change during the iteration. */
  *[Symbol.iterator](): Generator<string> {
    for (const chunk of this.#chunks) yield* chunk;
  }

  /** Returns the keys in order, as a new array. That is several times as fast as spreading the iterator. */
  all(): string[] {
    const keys: string[] = [];
    for (const chunk of this.#chunks) keys.push(...chunk);
    return keys;
  }

  /** The position of the first chunk that has a key not below `from`. */
  #chunkFrom(from: string): number {
    return partitionPoint(this.#chunks, (chunk) => (chunk[chunk.length - 1] as string) < from);
  }
}

function lowerBound(keys: readonly string[], key: string): number {
  return partitionPoint(keys, (other) => other < key);
}
