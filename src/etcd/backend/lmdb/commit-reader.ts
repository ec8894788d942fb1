/**
 * Reads the store at one commit: an LMDB read transaction, which keeps the commit's pages, plus its checksums. Every
 * value is copied out of the memory map and the copy is verified, so later damage to the file cannot reach a caller. A
 * range is also checked for missing and extra records.
 */
import type { Transaction } from "lmdb";
import { assert } from "../../../base/assert.ts";
import { copyOf } from "../../../base/shared-bytes.ts";
import {
  type Bucket,
  type BucketReader,
  KEY_MAX_BYTES,
  type KeyValue,
  type Range,
  type ValueCopier,
  type ValueTarget,
} from "../backend.ts";
import { BatchCheck } from "./batch-check.ts";
import { type Checksums, checksumOf } from "./checksums.ts";
import type { Stats } from "./database.ts";
import type { FileMap, MappedTree } from "./file-map.ts";
import { bucketNumberOf, NO_BYTES } from "./layout.ts";
import { checksumAt, Locations } from "./locations.ts";
import { TreeCursor } from "./tree-cursor.ts";

type Visit = Parameters<BucketReader["scan"]>[2];

/** A scan copies and verifies values in batches of about this size, which stay in the CPU's cache. */
const BATCH_BYTES = 64 * 1024;
const BATCH_RECORDS = 256;

/** A reused buffer for values. It grows to the largest value, plus a batch. */
class Scratch {
  bytes = new Uint8Array(2 * BATCH_BYTES);

  /** Copies the cursor's value to `at`, keeps the bytes before it, and returns its length. */
  copy(cursor: TreeCursor, at: number): number {
    const length = cursor.valueLength();
    if (at + length > this.bytes.length) {
      const larger = new Uint8Array(length + 2 * BATCH_BYTES);
      larger.set(this.bytes.subarray(0, at));
      this.bytes = larger;
    }
    cursor.copyValue(this.bytes, at, length);
    return length;
  }
}

const PEEKED = new Scratch();
/** Null while a scan uses it, so that a read by its visitor cannot overwrite verified values. */
let forScans: Scratch | null = null;

export class CommitReader implements BucketReader {
  readonly file: FileMap;
  readonly checksums: Checksums;
  readonly #damaged: (what: string) => Error;
  readonly #transaction: Transaction;
  readonly #tree: MappedTree;
  /** The cursor for lookups by key. */
  readonly #cursor: TreeCursor;
  readonly #locations: Locations;
  #references = 1;

  /**
   * `stats` and `checksums` must be those of the last commit, with no commit in flight. `damaged` reports corruption
   * and returns the error to throw. `before` is the reader of the commit before, which must not be released yet; only
   * the newest reader may copy values.
   */
  constructor(
    file: FileMap,
    stats: Stats,
    checksums: Checksums,
    damaged: (what: string) => Error,
    before?: CommitReader,
  ) {
    this.file = file;
    this.checksums = checksums;
    this.#damaged = damaged;
    file.database.resetReadTxn();
    const tree = file.lastTree(stats);
    if (tree === null) throw damaged("its pages do not match the last commit");
    this.#tree = tree;
    this.#cursor = new TreeCursor(file, tree, damaged);
    this.#locations = before?.file === file ? before.#locations : new Locations();
    if (before?.file === file) this.#locations.committed(before.#cursor, this.#cursor);
    this.#transaction = file.database.useReadTransaction();
  }

  /** Adds a reference. Each reference must be released with `release`. */
  share(): this {
    this.#references++;
    return this;
  }

  release(): void {
    if (--this.#references === 0) this.#transaction.done();
  }

  get(bucket: Bucket, key: Uint8Array): Uint8Array | null {
    const value = this.peek(bucket, key);
    return value === null ? null : copyOf(value, 0, value.length);
  }

  peek(bucket: Bucket, key: Uint8Array): Uint8Array | null {
    const expected = this.checksums.tables[bucket].get(key);
    if (expected === null) return null;
    if (!this.#cursor.find(bucketNumberOf(bucket), key)) throw this.#missing(bucket, key);
    const length = PEEKED.copy(this.#cursor, 0);
    const value = PEEKED.bytes.subarray(0, length);
    if (checksumOf(value) !== expected) throw this.#damaged(`checksum mismatch in ${describe(bucket, key)}`);
    return value;
  }

  copyValues(bucket: Bucket, target: ValueTarget, read: (copier: ValueCopier) => void): void {
    const [table, number, cursor] = [this.checksums.tables[bucket], bucketNumberOf(bucket), this.#cursor];
    const check = new BatchCheck();
    const known = this.#locations;
    const copyCurrent = (checksum: number): true => {
      const length = cursor.valueLength();
      const at = target.place(length);
      cursor.copyValue(target.bytes, at, length);
      check.add(target.bytes, at, length, checksum);
      return true;
    };
    try {
      read({
        copy: (key, locations, at) => {
          const checksum = table.get(key);
          if (checksum === null) return false;
          if (!cursor.find(number, key)) throw this.#missing(bucket, key);
          if (locations !== null) known.write(locations, at, cursor, checksum);
          return copyCurrent(checksum);
        },
        copyFrom: (locations, at) => known.visit(locations, at, cursor) && copyCurrent(checksumAt(locations, at)),
        prefetch: (locations, count) => known.prefetch(locations, count, cursor),
      });
    } finally {
      // If `read` failed on a corrupt value, the corruption is the error to report.
      this.#verify(bucket, check, target.bytes);
    }
  }

  range(bucket: Bucket, range: Range): readonly KeyValue[] {
    const found: KeyValue[] = [];
    this.scan(bucket, range, (key, value) => found.push({ key, value: copyOf(value, 0, value.length) }));
    return found;
  }

  scan(bucket: Bucket, range: Range, visit: Visit): Uint8Array | null {
    const scratch = forScans ?? new Scratch();
    forScans = null;
    try {
      return this.#scan(bucket, range, visit, scratch);
    } finally {
      forScans = scratch;
    }
  }

  #scan(bucket: Bucket, range: Range, visit: Visit, scratch: Scratch): Uint8Array | null {
    const { from = NO_BYTES, to, limit = Number.POSITIVE_INFINITY, maxBytes = Number.POSITIVE_INFINITY } = range;
    assert(from.length <= KEY_MAX_BYTES, "a key is at most KEY_MAX_BYTES long", { bytes: from.length });
    const expected = this.checksums.tables[bucket].seek(from);
    const [number, cursor] = [bucketNumberOf(bucket), new TreeCursor(this.file, this.#tree, this.#damaged)];
    let last: Uint8Array | null = null;
    let [count, bytes] = [0, 0];
    // The checksum table decides where the range ends, because a corrupt page may end it early.
    const hasMore = (): boolean => count < limit && bytes < maxBytes && expected.hasMore(to);
    while (hasMore()) {
      const [keys, ends, check] = [[] as Uint8Array[], [] as number[], new BatchCheck()];
      let end = 0;
      do {
        const key: Uint8Array | null = (last === null ? cursor.seek(number, from) : cursor.next())
          ? cursor.keyIn(number)
          : null;
        const checksum = key === null ? null : expected.take(key);
        if (key === null || checksum === null)
          throw this.#damaged(`a record is missing at or after ${describe(bucket, last ?? from)}`);
        const length = scratch.copy(cursor, end);
        check.add(scratch.bytes, end, length, checksum);
        end += length;
        keys.push(key);
        ends.push(end);
        last = key;
        count++;
        bytes += key.length + length;
      } while (end < BATCH_BYTES && keys.length < BATCH_RECORDS && hasMore());
      this.#verify(bucket, check, scratch.bytes);
      visitBatch(scratch.bytes.buffer, keys, ends, visit);
    }
    return last;
  }

  #verify(bucket: Bucket, check: BatchCheck, bytes: Uint8Array): void {
    if (!check.isIntact(bytes)) throw this.#damaged(`checksum mismatch in a record of bucket ${bucket}`);
  }

  #missing(bucket: Bucket, key: Uint8Array): Error {
    return this.#damaged(`${describe(bucket, key)} is missing`);
  }
}

/** Visits the values that lie end to end in `buffer`. */
function visitBatch(buffer: ArrayBufferLike, keys: readonly Uint8Array[], ends: readonly number[], visit: Visit): void {
  for (let index = 0, start = 0; index < keys.length; index++) {
    const end = ends[index] as number;
    visit(keys[index] as Uint8Array, new Uint8Array(buffer, start, end - start));
    start = end;
  }
}

function describe(bucket: Bucket, key: Uint8Array): string {
  return `record 0x${Buffer.from(key).toString("hex")} of bucket ${bucket}`;
}
