/**
 * Reads the store at one commit: an LMDB read transaction, which keeps the commit's pages, plus its checksums. Every
 * value is copied out of the memory map and the copy is verified, so later damage to the file cannot reach a caller. A
 * range is also checked for missing and extra records.
 */
import type { Transaction } from "lmdb";
import { assert } from "../../../base/assert.ts";
import { copyOf } from "../../../base/shared-bytes.ts";
import {
  type BatchRange,
  type Bucket,
  type BucketReader,
  KEY_MAX_BYTES,
  type KeyValue,
  type Range,
  type ValueCopier,
  type ValueTarget,
  type VisitBatch,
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

/** A reused buffer for records. It grows to the largest one, plus a batch. */
class Scratch {
  bytes = new Uint8Array(2 * BATCH_BYTES);

  /** Returns the buffer, with room for `length` bytes at `at`. Keeps the bytes before them. */
  reserve(at: number, length: number): Uint8Array {
    if (at + length > this.bytes.length) {
      const larger = new Uint8Array(length + 2 * BATCH_BYTES);
      larger.set(this.bytes.subarray(0, at));
      this.bytes = larger;
    }
    return this.bytes;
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
    const length = this.#cursor.valueLength();
    this.#cursor.copyValue(PEEKED.reserve(0, length), 0, length);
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
    return this.scanBatches(bucket, range, (bytes, offsets) => visitRecords(bytes, offsets, visit));
  }

  scanBatches(bucket: Bucket, range: BatchRange, visit: VisitBatch): Uint8Array | null {
    const scratch = forScans ?? new Scratch();
    forScans = null;
    try {
      return this.#scan(bucket, range, visit, scratch);
    } finally {
      forScans = scratch;
    }
  }

  #scan(bucket: Bucket, range: BatchRange, visit: VisitBatch, scratch: Scratch): Uint8Array | null {
    const { from = NO_BYTES, to, limit = Number.POSITIVE_INFINITY, maxBytes = Number.POSITIVE_INFINITY } = range;
    const hasValues = range.sizesOnly !== true;
    assert(from.length <= KEY_MAX_BYTES, "a key is at most KEY_MAX_BYTES long", { bytes: from.length });
    const expected = this.checksums.tables[bucket].seek(from);
    const [number, cursor] = [bucketNumberOf(bucket), new TreeCursor(this.file, this.#tree, this.#damaged)];
    let last: Uint8Array | null = null;
    let [count, bytes] = [0, 0];
    // The checksum table decides where the range ends, because a corrupt page may end it early.
    const hasMore = (): boolean => count < limit && bytes < maxBytes && expected.hasMore(to);
    while (hasMore()) {
      const [offsets, check] = [[0], new BatchCheck()];
      let end = 0;
      do {
        const isFound = count === 0 ? cursor.seek(number, from) : cursor.next();
        const keyLength = isFound ? cursor.keyLengthIn(number) : null;
        if (keyLength === null) throw this.#missingFrom(bucket, last ?? from);
        const length = cursor.valueLength();
        const valueAt = end + keyLength;
        cursor.copyRecord(scratch.reserve(end, keyLength + length), end, keyLength, hasValues ? length : 0);
        const checksum = expected.take(scratch.bytes, end, valueAt);
        if (checksum === null) throw this.#missingFrom(bucket, last ?? from);
        if (hasValues) check.add(scratch.bytes, valueAt, length, checksum);
        end = valueAt + length;
        offsets.push(valueAt, end);
        count++;
        bytes += keyLength + length;
      } while (end < BATCH_BYTES && offsets.length < 2 * BATCH_RECORDS && hasMore());
      this.#verify(bucket, check, scratch.bytes);
      last = copyOf(scratch.bytes, offsets.at(-3) as number, offsets.at(-2) as number);
      visit(scratch.bytes, offsets);
    }
    return last;
  }

  #verify(bucket: Bucket, check: BatchCheck, bytes: Uint8Array): void {
    if (!check.isIntact(bytes)) throw this.#damaged(`checksum mismatch in a record of bucket ${bucket}`);
  }

  #missingFrom(bucket: Bucket, key: Uint8Array): Error {
    return this.#damaged(`a record is missing at or after ${describe(bucket, key)}`);
  }

  #missing(bucket: Bucket, key: Uint8Array): Error {
    return this.#damaged(`${describe(bucket, key)} is missing`);
  }
}

/** Visits each record of a batch. The keys are copies, which the visitor may keep. */
function visitRecords(bytes: Uint8Array, offsets: readonly number[], visit: Visit): void {
  const { buffer } = bytes;
  for (let index = 0; index + 2 < offsets.length; index += 2) {
    const valueAt = offsets[index + 1] as number;
    const value = new Uint8Array(buffer, valueAt, (offsets[index + 2] as number) - valueAt);
    visit(copyOf(bytes, offsets[index] as number, valueAt), value);
  }
}

function describe(bucket: Bucket, key: Uint8Array): string {
  return `record 0x${Buffer.from(key).toString("hex")} of bucket ${bucket}`;
}
