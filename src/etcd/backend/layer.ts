/** The write buffer's sorted changes for one bucket, and the merge of such layers with the backend for range reads. */

import { bytesAfter, compareBytes } from "../../base/bytes.ts";
import { partitionPoint } from "../../base/partition-point.ts";
import type { Bucket, BucketReader, Change, KeyValue, Range } from "./backend.ts";
import { bytesOf, textOf } from "./sorted.ts";

export interface ChangeCursor {
  /** The current key, or null at the end. */
  readonly key: string | null;
  /** Returns the current change, and advances. */
  take(): Change;
}

export class LayerBucket {
  readonly #changes = new Map<string, Change>();
  /** The keys of `#changes`. They usually arrive in order, as revisions do; otherwise a range read sorts them. */
  readonly #keys: string[] = [];
  #isSorted = true;
  #lowest: Uint8Array | null = null;
  #highest: Uint8Array | null = null;
  /**
   * The changes whose keys are above all of `#changes`, in ascending order. They enter `#changes` only for a range
   * read, or for a change among them, which spares most writes a string and a map entry.
   */
  #appended: Change[] = [];

  get(key: Uint8Array): Change | undefined {
    if (!this.mayHave(key)) return undefined;
    if (!this.#isAmongAppended(key)) return this.#changes.get(textOf(key));
    const change = this.#appended[partitionPoint(this.#appended, (other) => compareBytes(other.key, key) < 0)];
    return change !== undefined && compareBytes(change.key, key) === 0 ? change : undefined;
  }

  #isAmongAppended(key: Uint8Array): boolean {
    return this.#appended.length > 0 && compareBytes(key, (this.#appended[0] as Change).key) >= 0;
  }

  /** False for a key below all changed ones, as most stored revisions are. */
  mayHave(key: Uint8Array): boolean {
    return this.#lowest !== null && compareBytes(key, this.#lowest) >= 0;
  }

  set(change: Change): void {
    const { key } = change;
    if (this.#highest === null || compareBytes(key, this.#highest) > 0) {
      this.#lowest ??= key;
      this.#highest = key;
      this.#appended.push(change);
      return;
    }
    if (!this.mayHave(key)) this.#lowest = key;
    if (this.#isAmongAppended(key)) this.#index();
    this.#insert(change);
  }

  #index(): void {
    if (this.#appended.length === 0) return;
    for (const change of this.#appended) this.#insert(change);
    this.#appended = [];
  }

  #insert(change: Change): void {
    const key = textOf(change.key);
    const { size } = this.#changes;
    this.#changes.set(key, change);
    if (this.#changes.size === size) return;
    if (size > 0 && key < (this.#keys[size - 1] as string)) this.#isSorted = false;
    this.#keys.push(key);
  }

  all(): readonly Change[] {
    return this.#changes.size === 0 ? this.#appended : [...this.#changes.values(), ...this.#appended];
  }

  /** Removes the `count` changes with the highest keys, and returns them in key order. */
  takeLast(count: number): readonly Change[] {
    if (count <= this.#appended.length) return this.#appended.splice(this.#appended.length - count);
    this.#sort();
    return this.#keys.splice(this.#keys.length - count).map((key) => {
      const change = this.#changes.get(key) as Change;
      this.#changes.delete(key);
      return change;
    });
  }

  #sort(): void {
    this.#index();
    if (!this.#isSorted) this.#keys.sort((a, b) => (a < b ? -1 : 1));
    this.#isSorted = true;
  }

  /** Returns a cursor over the keys in [from, to); a null `to` is unbounded. Do not call `set` while using it. */
  cursor(from: string, to: string | null): ChangeCursor {
    this.#sort();
    const end = to === null ? this.#keys.length : lowerBound(this.#keys, to);
    return new LayerCursor(this.#keys, this.#changes, lowerBound(this.#keys, from), end);
  }
}

class LayerCursor implements ChangeCursor {
  readonly #keys: readonly string[];
  readonly #changes: ReadonlyMap<string, Change>;
  readonly #end: number;
  #at: number;

  constructor(keys: readonly string[], changes: ReadonlyMap<string, Change>, at: number, end: number) {
    this.#keys = keys;
    this.#changes = changes;
    this.#at = at;
    this.#end = end;
  }

  get key(): string | null {
    return this.#at < this.#end ? (this.#keys[this.#at] as string) : null;
  }

  take(): Change {
    return this.#changes.get(this.#keys[this.#at++] as string) as Change;
  }
}

/** A cursor over the backend's entries that reads them in batches. */
class BackendCursor {
  readonly #reader: BucketReader;
  readonly #bucket: Bucket;
  readonly #range: Range;
  #batch: readonly KeyValue[];
  #at = 0;
  /** The current key, or null at the end. */
  key: string | null = null;

  constructor(reader: BucketReader, bucket: Bucket, range: Range) {
    this.#reader = reader;
    this.#bucket = bucket;
    this.#range = range;
    this.#batch = reader.range(bucket, range);
    this.#loadKey();
  }

  take(): KeyValue {
    const found = this.#batch[this.#at++] as KeyValue;
    this.#loadKey();
    return found;
  }

  #loadKey(): void {
    if (this.#at === this.#batch.length) this.#readNextBatch();
    const next = this.#batch[this.#at];
    this.key = next === undefined ? null : textOf(next.key);
  }

  #readNextBatch(): void {
    const last = this.#batch.at(-1);
    const { limit, maxBytes } = this.#range;
    // Without a limit, the first batch already held the whole range.
    if (last === undefined || (limit === undefined && maxBytes === undefined)) return;
    this.#batch = this.#reader.range(this.#bucket, { ...this.#range, from: bytesAfter(last.key) });
    this.#at = 0;
  }
}

/** Implements `scan` over entries that were already read. */
export function visitAll(
  found: readonly KeyValue[],
  visit: (key: Uint8Array, value: Uint8Array) => void,
): Uint8Array | null {
  for (const { key, value } of found) visit(key, value);
  return found.at(-1)?.key ?? null;
}

/** The lowest key of the cursors. There must be one at least, and none may be at its end. */
export function firstKeyOf(above: readonly ChangeCursor[]): Uint8Array {
  return bytesOf(above.map(({ key }) => key as string).sort()[0] as string);
}

/**
 * Reads a range from the layers (oldest first), each of which has a change in it, and the backend. The newest layer
 * that has a key wins.
 */
export function mergeRange(
  above: readonly ChangeCursor[],
  below: BucketReader,
  bucket: Bucket,
  range: Range,
): readonly KeyValue[] {
  const { limit = Number.POSITIVE_INFINITY, maxBytes = Number.POSITIVE_INFINITY } = range;
  // Buffered keys usually sort after the stored ones, so most ranges end before anything needs to be merged.
  const first = firstKeyOf(above);
  const found = [...below.range(bucket, { ...range, to: first })];
  let bytes = found.reduce((total, { key, value }) => total + key.length + value.length, 0);
  const hasRoom = (): boolean => found.length < limit && bytes < maxBytes;
  if (!hasRoom()) return found;
  const lower = new BackendCursor(below, bucket, { ...range, from: first });
  while (hasRoom()) {
    let key = lower.key;
    for (const walk of above) if (walk.key !== null && (key === null || walk.key < key)) key = walk.key;
    if (key === null) break;
    let hit: KeyValue | null = lower.key === key ? lower.take() : null;
    for (const walk of above) {
      if (walk.key !== key) continue;
      const { key: name, value } = walk.take();
      hit = value === null ? null : { key: name, value };
    }
    if (hit === null) continue;
    found.push(hit);
    bytes += hit.key.length + hit.value.length;
  }
  return found;
}

function lowerBound(keys: readonly string[], key: string): number {
  return partitionPoint(keys, (other) => other < key);
}
