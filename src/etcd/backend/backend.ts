/**
 * The storage backend interface: buckets of ordered keys with atomic commits. lmdb.ts is the production backend and
 * memory.ts the simulator's; write-buffer.ts batches writes in front of either.
 *
 * Each commit stores the Raft log position that it reflects (docs/internals/decisions.md, D5), so index, term and
 * configuration always match the data. A commit is readable once `visible` resolves, and survives a power loss once
 * `durable` resolves. An earlier crash leaves the state of some complete commit.
 */
import type { LogBase } from "../model.ts";

export const BUCKETS = ["key", "lease", "auth", "members", "meta", "alarm"] as const;
export type Bucket = (typeof BUCKETS)[number];

/** Maximum key length, chosen to fit LMDB's key size limit. */
export const KEY_MAX_BYTES = 1024;

export interface KeyValue {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * A put, or a delete if `value` is null. The backend takes ownership: the caller must not modify the bytes afterwards.
 */
export interface Change {
  readonly bucket: Bucket;
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
}

/** The changes of one commit, in order. They can be iterated more than once. */
export interface Changes extends Iterable<Change> {
  readonly length: number;
}

export interface Range {
  /** Inclusive lower bound. Default: the first key. */
  readonly from?: Uint8Array;
  /** Exclusive upper bound. Default: unbounded. */
  readonly to?: Uint8Array;
  readonly limit?: number;
  /**
   * Soft size limit: the result ends with the entry that brings the total size of keys and values to this many bytes.
   */
  readonly maxBytes?: number;
}

export interface BatchRange extends Range {
  /**
   * Allows the reader to skip the values. They keep their room in a batch, but their bytes are arbitrary, and their
   * lengths are not verified.
   */
  readonly sizesOnly?: boolean;
}

/** A buffer that `copyValues` fills. */
export interface ValueTarget {
  readonly bytes: Uint8Array;
  /**
   * Makes room for a value and returns its offset in `bytes`, which it may replace with a larger copy. It may write
   * bytes of its own between the previous value and this one, but none before that.
   */
  place(length: number): number;
}

/**
 * The size of a location in 32-bit words. A location is the reader's note of where it found a value, which saves the
 * search next time. The caller stores it in an array, and must not use it for another key. All zeros means none.
 */
export const LOCATION_WORDS = 4;

/** Appends values to a `ValueTarget`. */
export interface ValueCopier {
  /** Returns false if the key is absent. May write the value's location to `locations` at `at`. */
  copy(key: Uint8Array, locations: Uint32Array | null, at: number): boolean;
  /**
   * Copies the value at a location. Returns false if there is none or it is outdated; then use `copy`. It does not see
   * buffered changes, so it suits only keys whose value never changes.
   */
  copyFrom(locations: Uint32Array, at: number): boolean;
  /**
   * Starts to load the values at `count` consecutive locations into the CPU's cache. Scattered values arrive several
   * times as fast together as one by one.
   */
  prefetch(locations: Uint32Array, count: number): void;
}

export interface BucketReader {
  /** Returns null if the key is absent. The returned bytes stay valid and must not be modified. */
  get(bucket: Bucket, key: Uint8Array): Uint8Array | null;
  /** Like `get`, but without copying: the bytes are valid only until the next read. */
  peek(bucket: Bucket, key: Uint8Array): Uint8Array | null;
  /**
   * Optionally, a faster way to read many values than `peek`; see `copyValues`. `read` copies each of them. The
   * values are verified together afterwards, so they must not be used before this returns.
   */
  copyValues?(bucket: Bucket, target: ValueTarget, read: (copier: ValueCopier) => void): void;
  /** Returns entries in ascending byte order. The returned bytes stay valid and must not be modified. */
  range(bucket: Bucket, range: Range): readonly KeyValue[];
  /**
   * Visits a prefix of the range: possibly fewer entries than its limits allow, but at least one unless it is empty.
   * Returns the last key visited, or null. Values are not copied: they are valid only during `visit`, which must not
   * read from the backend.
   */
  scan(bucket: Bucket, range: Range, visit: (key: Uint8Array, value: Uint8Array) => void): Uint8Array | null;
  /** Like `scan`, without any object per record. Call it through scan-batches.ts, which has the fallback. */
  scanBatches?(bucket: Bucket, range: BatchRange, visit: VisitBatch): Uint8Array | null;
}

/** A read-only snapshot of the backend at one commit, unaffected by later commits. */
export interface BackendView extends Pick<BucketReader, "range" | "scan" | "scanBatches"> {
  readonly base: LogBase;
  /** Releases the snapshot. Idempotent. */
  close(): void;
}

export interface Committed {
  readonly visible: Promise<void>;
  /**
   * Resolves after `visible` and after all earlier commits are durable. If the disk fails, both promises reject and no
   * further commit may be made.
   */
  readonly durable: Promise<void>;
}

export interface Backend extends BucketReader {
  /** The log position of the last visible commit; null before the first commit. */
  readonly base: LogBase | null;
  /** Size of the database on disk (an estimate for the memory backend). */
  readonly sizeBytes: number;
  /** `sizeBytes` minus free pages. */
  readonly sizeInUseBytes: number;
  /** Commits atomically; the last change to a key wins. The next commit may start only after `visible` resolves. */
  commit(changes: Changes, base: LogBase): Committed;
  /**
   * Opens a snapshot of the last visible commit for long reads, concurrent with commits and `defragment`. Replaced data
   * occupies disk space until the view or the backend is closed. Reading a closed view throws `BackendError`.
   */
  view(): BackendView;
  /**
   * Copies the database to a new file in the same directory, without syncing it, while commits continue. Resolves with
   * the log position of the copied commit.
   */
  copyTo(name: string): Promise<LogBase>;
  /**
   * Returns free pages to the file system. Reads continue, but no commit may be in flight or start until this resolves.
   * Rejects with `BackendError` if the backend has failed. Any other error, as after `close`, means that nothing
   * changed. A crash during defragmentation loses no data.
   */
  defragment(): Promise<void>;
  /** Closes the backend once all commits are durable. */
  close(): Promise<void>;
}

/** The database files are unusable. */
export class BackendError extends Error {
  override readonly name = "BackendError";
}

/**
 * Data corruption: a file does not contain what was written to it. Retrying cannot help, and no request can cause it.
 */
export class DamageError extends BackendError {
  constructor(path: string, what: string) {
    super(`${path}: damaged: ${what}`);
  }
}

/** Error message for using a closed view or backend. */
export const CLOSED_MESSAGE = "the store was closed, or is being replaced by a snapshot";

/**
 * Receives records that lie end to end in `bytes`, which are valid only during the call. Record `i` has its key at
 * `offsets[2 * i]` and its value at `offsets[2 * i + 1]`. The first offset is 0, and the last is the end of the batch.
 */
export type VisitBatch = (bytes: Uint8Array, offsets: readonly number[]) => void;
