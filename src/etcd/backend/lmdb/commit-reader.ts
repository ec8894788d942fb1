/**
 * Reads the store at one commit: an LMDB read transaction plus that commit's checksums. Every record is verified before
 * it is returned, and a range is also checked for missing and extra records.
 */
import type { Transaction } from "lmdb";
import { copyOf } from "../../../base/shared-bytes.ts";
import type { Bucket, BucketReader, KeyValue, Range } from "../backend.ts";
import { type Checksums, checksumOf } from "./checksums.ts";
import type { Database } from "./database.ts";
import { bucketNumberOf, NO_BYTES, type RecordKey, recordKeyOf } from "./layout.ts";

type Visit = Parameters<BucketReader["scan"]>[2];

export class CommitReader implements BucketReader {
  readonly database: Database;
  readonly checksums: Checksums;
  readonly #damaged: (what: string) => Error;
  readonly #options: { readonly transaction: Transaction };
  #references = 1;

  /**
   * `checksums` must be those of the last commit, with no commit in flight. `damaged` reports corruption and returns
   * the error to throw.
   */
  constructor(database: Database, checksums: Checksums, damaged: (what: string) => Error) {
    this.database = database;
    this.checksums = checksums;
    this.#damaged = damaged;
    database.resetReadTxn();
    this.#options = { transaction: database.useReadTransaction() };
  }

  /** Adds a reference. Each reference must be released with `release`. */
  share(): this {
    this.#references++;
    return this;
  }

  release(): void {
    if (--this.#references === 0) this.#options.transaction.done();
  }

  get(bucket: Bucket, key: Uint8Array): Uint8Array | null {
    return this.#read(bucket, key, true);
  }

  peek(bucket: Bucket, key: Uint8Array): Uint8Array | null {
    return this.#read(bucket, key, false);
  }

  #read(bucket: Bucket, key: Uint8Array, copies: boolean): Uint8Array | null {
    const expected = this.checksums.tables[bucket].get(key);
    if (expected === null) return null;
    const name = recordKeyOf(bucket, key);
    let found: Uint8Array | undefined;
    try {
      found = this.database.getBinaryFast(name, this.#options);
    } catch (error) {
      throw this.#unreadable(bucket, error);
    }
    if (found === undefined) throw this.#damaged(`${describe(bucket, key)} is missing`);
    // `lmdb` overrides `length` on a reused buffer whose underlying memory is longer, so slice explicitly.
    const value = copies
      ? copyOf(found, 0, found.length)
      : new Uint8Array(found.buffer, found.byteOffset, found.length);
    if (checksumOf(value) !== expected) throw this.#damaged(`checksum mismatch in ${describe(bucket, key)}`);
    return value;
  }

  range(bucket: Bucket, range: Range): readonly KeyValue[] {
    const found: KeyValue[] = [];
    this.scan(bucket, range, (key, value) => found.push({ key, value: copyOf(value, 0, value.length) }));
    return found;
  }

  scan(bucket: Bucket, range: Range, visit: Visit): Uint8Array | null {
    const { from = NO_BYTES, to, limit = Number.POSITIVE_INFINITY, maxBytes = Number.POSITIVE_INFINITY } = range;
    const expected = this.checksums.tables[bucket].seek(from);
    const start = recordKeyOf(bucket, from);
    const end: RecordKey = [bucketNumberOf(bucket) + 1, NO_BYTES];
    const records = this.database.getRange({ start, end, ...this.#options })[Symbol.iterator]();
    let last: Uint8Array | null = null;
    try {
      // The checksum table decides where the range ends, because LMDB may stop early at a corrupt page.
      for (let count = 0, bytes = 0; count < limit && bytes < maxBytes && expected.hasMore(to); count++) {
        const record = this.#next(bucket, records);
        const checksum = record === null ? null : expected.take(record.key[1]);
        if (record === null || checksum === null)
          throw this.#damaged(`a record is missing at or after ${describe(bucket, last ?? from)}`);
        last = record.key[1];
        if (checksumOf(record.value) !== checksum)
          throw this.#damaged(`checksum mismatch in ${describe(bucket, last)}`);
        bytes += last.length + record.value.length;
        visit(last, record.value);
      }
    } finally {
      records.return?.();
    }
    return last;
  }

  #next<Found>(bucket: Bucket, records: Iterator<Found>): Found | null {
    try {
      const next = records.next();
      return next.done === true ? null : next.value;
    } catch (error) {
      throw this.#unreadable(bucket, error);
    }
  }

  #unreadable(bucket: Bucket, error: unknown): Error {
    return this.#damaged(`bucket ${bucket} cannot be read: ${error instanceof Error ? error.message : String(error)}`);
  }
}

function describe(bucket: Bucket, key: Uint8Array): string {
  return `record 0x${Buffer.from(key).toString("hex")} of bucket ${bucket}`;
}
