/**
 * Sorted in-memory buckets. They hold the memory backend's state, and serve alone as storage for a non-durable store.
 */
import { BUCKETS, type Bucket, type BucketReader, type KeyValue, type Range } from "./backend.ts";
import { visitAll } from "./layer.ts";
import { bytesOf, SortedMap, textOf } from "./sorted.ts";

/** LMDB's approximate overhead per entry, in addition to key and value. */
export const ENTRY_BYTES = 16;

export class MemoryBuckets implements BucketReader {
  readonly #buckets: ReadonlyMap<Bucket, SortedMap<Uint8Array>> = new Map(
    BUCKETS.map((bucket) => [bucket, new SortedMap<Uint8Array>()]),
  );
  #sizeBytes = 0;

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  get sizeInUseBytes(): number {
    return this.#sizeBytes;
  }

  /** Number of entries in a bucket. */
  count(bucket: Bucket): number {
    return this.#of(bucket).size;
  }

  get(bucket: Bucket, key: Uint8Array): Uint8Array | null {
    return this.#of(bucket).get(textOf(key)) ?? null;
  }

  peek(bucket: Bucket, key: Uint8Array): Uint8Array | null {
    return this.get(bucket, key);
  }

  scan(bucket: Bucket, range: Range, visit: (key: Uint8Array, value: Uint8Array) => void): Uint8Array | null {
    return visitAll(this.range(bucket, range), visit);
  }

  range(bucket: Bucket, { from, to, limit, maxBytes }: Range): readonly KeyValue[] {
    const found: KeyValue[] = [];
    let bytes = 0;
    for (const [key, value] of this.#of(bucket).entries(from ? textOf(from) : "", to ? textOf(to) : null)) {
      if (found.length >= (limit ?? Number.POSITIVE_INFINITY)) break;
      if (bytes >= (maxBytes ?? Number.POSITIVE_INFINITY)) break;
      found.push({ key: bytesOf(key), value });
      bytes += key.length + value.length;
    }
    return found;
  }

  /** Visits a whole bucket in key order. Keys are latin-1 strings. */
  each(bucket: Bucket, visit: (key: string, value: Uint8Array) => void): void {
    this.#of(bucket).each(visit);
  }

  /** A shallow copy: the value bytes are immutable, so they are shared. */
  copy(): MemoryBuckets {
    const copy = new MemoryBuckets();
    copy.#sizeBytes = this.#sizeBytes;
    for (const [bucket, entries] of this.#buckets) entries.each((key, value) => copy.#of(bucket).set(key, value));
    return copy;
  }

  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void {
    const text = textOf(key);
    const before = this.#of(bucket).get(text);
    this.#sizeBytes += value.length - (before?.length ?? -(key.length + ENTRY_BYTES));
    this.#of(bucket).set(text, value);
  }

  delete(bucket: Bucket, key: Uint8Array): void {
    const text = textOf(key);
    const before = this.#of(bucket).get(text);
    if (before === undefined) return;
    this.#sizeBytes -= before.length + key.length + ENTRY_BYTES;
    this.#of(bucket).delete(text);
  }

  /** No-op: in-memory buckets have no commits to schedule. */
  endUnloggedBatch(): void {}

  #of(bucket: Bucket): SortedMap<Uint8Array> {
    return this.#buckets.get(bucket) as SortedMap<Uint8Array>;
  }
}
