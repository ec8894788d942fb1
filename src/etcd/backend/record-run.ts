/**
 * Records of the `key` bucket in ascending order, packed into blocks. It holds the writes of one large entry, for which
 * an object and a map entry per record would mean long garbage collections and rehashing.
 */
import { compareBytes } from "../../base/bytes.ts";
import { partitionPoint } from "../../base/partition-point.ts";
import type { Change } from "./backend.ts";
import type { ChangeCursor } from "./layer.ts";
import { textOf } from "./sorted.ts";

const BLOCK_MIN_BYTES = 256;
const BLOCK_MAX_BYTES = 64 * 1024;

class Block {
  readonly bytes: Uint8Array;
  /** Record i has its key between offsets 2i and 2i + 1, and its value from there to offset 2i + 2. */
  readonly offsets: number[] = [0];
  /** The first record's key, as a latin-1 string. */
  readonly first: string;

  constructor(size: number, first: string) {
    this.bytes = new Uint8Array(size);
    this.first = first;
  }

  get size(): number {
    return this.offsets.length >> 1;
  }

  /** Returns false if the record does not fit. */
  add(key: Uint8Array, value: Uint8Array): boolean {
    const start = this.offsets[this.offsets.length - 1] as number;
    const middle = start + key.length;
    if (middle + value.length > this.bytes.length) return false;
    this.bytes.set(key, start);
    this.bytes.set(value, middle);
    this.offsets.push(middle, middle + value.length);
    return true;
  }

  key(at: number): string {
    return textOf(this.#part(2 * at));
  }

  change(at: number): Change {
    return { bucket: "key", key: this.#part(2 * at), value: this.#part(2 * at + 1) };
  }

  /** Returns the position of the first key >= `key`, or `size`. */
  lowerBound(key: string): number {
    let [low, high] = [0, this.size];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.key(middle) < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  #part(at: number): Uint8Array {
    const start = this.offsets[at] as number;
    return new Uint8Array(this.bytes.buffer, start, (this.offsets[at + 1] as number) - start);
  }
}

export class RecordRun {
  /** The number of records, and the total size of their keys and values. */
  size = 0;
  bytes = 0;
  /** No block is empty. */
  readonly #blocks: Block[] = [];
  #lowest: Uint8Array | null = null;

  /** Copies a record, whose key must sort after all earlier ones. */
  add(key: Uint8Array, value: Uint8Array): void {
    this.size++;
    this.bytes += key.length + value.length;
    if (this.#blocks[this.#blocks.length - 1]?.add(key, value)) return;
    const size = Math.max(key.length + value.length, BLOCK_MIN_BYTES, Math.min(this.bytes, BLOCK_MAX_BYTES));
    const block = new Block(size, textOf(key));
    block.add(key, value);
    this.#blocks.push(block);
    this.#lowest ??= block.change(0).key;
  }

  /** Takes over the records of a run whose keys sort after all of this one's. */
  append(later: RecordRun): void {
    this.#lowest ??= later.#lowest;
    this.size += later.size;
    this.bytes += later.bytes;
    for (const block of later.#blocks) this.#blocks.push(block);
  }

  /** False for a key below all records. */
  mayHave(key: Uint8Array): boolean {
    return this.#lowest !== null && compareBytes(key, this.#lowest) >= 0;
  }

  get(key: Uint8Array): Change | undefined {
    if (!this.mayHave(key)) return undefined;
    const text = textOf(key);
    const block = this.#blocks[this.#blockAt(text)] as Block;
    const at = block.lowerBound(text);
    return at < block.size && block.key(at) === text ? block.change(at) : undefined;
  }

  *all(): Generator<Change> {
    for (const block of this.#blocks) for (let at = 0; at < block.size; at++) yield block.change(at);
  }

  /** Returns a cursor over the keys in [from, to); a null `to` is unbounded. */
  cursor(from: string, to: string | null): ChangeCursor {
    const position = Math.max(0, this.#blockAt(from));
    return new RunCursor(this.#blocks, position, this.#blocks[position]?.lowerBound(from) ?? 0, to);
  }

  /** Returns the position of the last block that starts at or before `key`, or -1. */
  #blockAt(key: string): number {
    return partitionPoint(this.#blocks, ({ first }) => first <= key) - 1;
  }
}

class RunCursor implements ChangeCursor {
  key: string | null = null;
  readonly #blocks: readonly Block[];
  readonly #to: string | null;
  #position: number;
  #at: number;

  constructor(blocks: readonly Block[], position: number, at: number, to: string | null) {
    this.#blocks = blocks;
    this.#position = position;
    this.#at = at;
    this.#to = to;
    this.#loadKey();
  }

  take(): Change {
    const change = (this.#blocks[this.#position] as Block).change(this.#at++);
    this.#loadKey();
    return change;
  }

  #loadKey(): void {
    if (this.#at === this.#blocks[this.#position]?.size) {
      this.#position++;
      this.#at = 0;
    }
    const key = this.#blocks[this.#position]?.key(this.#at) ?? null;
    this.key = key !== null && (this.#to === null || key < this.#to) ? key : null;
  }
}
