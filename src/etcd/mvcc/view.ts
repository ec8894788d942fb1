/** The read interface of the MVCC store, used by ranges, transactions, watches and status reports. */
import type { BlockMemory } from "../../base/block-memory.ts";
import type { Revision } from "../../base/ids.ts";
import type { EtcdError } from "../errors.ts";
import type { StoredKeyValue, StoreEvent } from "../model.ts";
import type { RevisionHash } from "./hash.ts";
import type { KeyRange } from "./key.ts";
import type { KeyVersion } from "./key-table.ts";

/**
 * Pass this as the revision to read the newest state, including the changes of an unfinished entry. Only apply may see
 * those: other readers pass `revision`.
 */
export const NEWEST = Number.MAX_SAFE_INTEGER as Revision;

export interface RangeOptions {
  /** NEWEST, or a revision between the compacted one and the current one. */
  readonly at: Revision;
  /** Maximum number of key-values to return; 0 means no limit. */
  readonly limit: number;
  /** Serves the range from the index alone, without values and leases. */
  readonly keysOnly?: boolean;
}

export interface SliceOptions extends RangeOptions {
  /** The slice ends with the key-value that brings its total size to this limit. */
  readonly maxBytes: number;
  /** The pool from which `encoded` allocates its result. Default: a new buffer. */
  readonly memory?: BlockMemory;
}

/** The first key-values of a range, protobuf-encoded. */
export interface EncodedSlice {
  /** The repeated `kvs` field of a RangeResponse. */
  readonly kvs: Uint8Array;
  readonly keys: number;
  /** The key at which the next slice starts, or null if the range is exhausted. */
  readonly next: string | null;
}

export type VisitVersion = (version: KeyVersion, keyBytes: number) => void;

export interface RangeResult {
  readonly kvs: readonly StoredKeyValue[];
  /** Number of keys in the range at that revision, regardless of the limit. */
  readonly count: number;
}

export interface PartialCount {
  readonly count: number;
  readonly next: string | null;
  /** Number of keys examined, including deleted ones. */
  readonly visited: number;
}

/** The changes of consecutive whole revisions, in order. */
export interface ChangeSpan {
  readonly changes: readonly StoredKeyValue[];
  /** The revision to continue from: all requested revisions below it are included. */
  readonly next: Revision;
}

export interface ReadLimit {
  readonly changes: number;
  readonly bytes: number;
}

/** Soft limits: the span ends with the revision that reaches either one. */
export interface SpanLimit extends ReadLimit {
  /**
   * If its last revision has this much left at that point, the span ends before that revision instead, and may then be
   * empty. Default: unlimited.
   */
  readonly rest?: ReadLimit;
}

/**
 * What a committed revision changed: all its events or, if they are too many to hold, a range that covers its keys.
 * The events of such a large revision are read with `StoreView.readRevision`.
 */
export type RevisionChanges = readonly StoreEvent[] | KeyRange;

export function isLargeRevision(changes: RevisionChanges): changes is KeyRange {
  return !Array.isArray(changes);
}

/** Reads one revision in parts. What it reads is pinned against compaction until `close`. */
export interface RevisionReader {
  /** Returns the next changes in sub revision order, or null at the end. */
  next(limit: ReadLimit): readonly StoredKeyValue[] | null;
  /** Like `StoreView.previousOf`, as of when the reader was opened. */
  previousOf(change: StoredKeyValue): StoredKeyValue | null;
  /** Idempotent. */
  close(): void;
}

/** An estimate of the work of a read. */
export interface Extent {
  /** Keys in the range, including deleted ones. */
  readonly scannedKeys: number;
  readonly bytes: number;
}

/** Counters for the server's metrics. */
export interface StoreCounts {
  /** Number of live keys. */
  readonly keys: number;
  /** Put and delete operations since the process started, including deletes that matched no key. */
  readonly puts: number;
  readonly deletes: number;
}

/** The part of the store from which watchers read past revisions. */
export type HistoryView = Pick<
  StoreView,
  "revision" | "compactedRevision" | "changesFrom" | "previousOf" | "readRevision"
>;

/** A history that gains new revisions, but that no later compaction shortens. */
export interface PinnedHistory extends HistoryView {
  /** Lets compactions proceed. Idempotent. */
  close(): void;
}

export interface StoreView {
  /** The last committed revision; 1 before the first write. */
  readonly revision: Revision;
  /** `revision`, plus one while the open revision has changes and is not suspended. */
  readonly writeRevision: Revision;
  /** Revisions below this one cannot be read; -1 if the store was never compacted. */
  readonly compactedRevision: Revision;
  /**
   * Size of the database on disk, for the quota. It differs between members, so applying an entry must not depend on
   * it.
   */
  readonly sizeBytes: number;
  /** `sizeBytes` minus free pages. */
  readonly sizeInUseBytes: number;
  readonly counts: StoreCounts;
  get(key: Uint8Array, at: Revision): StoredKeyValue | null;
  range(range: KeyRange, options: RangeOptions): RangeResult;
  /** Returns the first key-values of a range, encoded, without examining the rest. */
  encoded(range: KeyRange, options: SliceOptions): EncodedSlice;
  /**
   * Visits the first key-values of a range; their bytes are valid only during `visit`. Returns the key at which to
   * continue, or null at the end.
   */
  scan(range: KeyRange, options: SliceOptions, visit: (kv: StoredKeyValue) => void): string | null;
  /** Like `scan`, but from the index alone, and without copying the keys. */
  scanVersions(range: KeyRange, options: SliceOptions, visit: VisitVersion): string | null;
  count(range: KeyRange, at: Revision): number;
  /**
   * Like `count`, but examines at most `maxKeys` keys, live or deleted. `next` is the key at which to continue, or null
   * at the end.
   */
  countSlice(range: KeyRange, at: Revision, maxKeys: number): PartialCount;
  /**
   * Estimates a range from the index alone, by examining at most `maxKeys` keys. Only the first `options.limit` live
   * keys add bytes; here 0 means none.
   */
  extent(range: KeyRange, maxKeys: number, options: RangeOptions): Extent;
  /**
   * An identity token that changes whenever the store's contents are replaced, so that sliced work can detect it. Null
   * while the store is detached.
   */
  readonly generation: object | null;
  /** Returns the changes of one committed revision above 1, in sub revision order. Tombstones have version 0. */
  changesAt(revision: Revision): readonly StoredKeyValue[];
  /** Returns the changes from `revision` on, which must not be compacted, using one scan of the storage. */
  changesFrom(revision: Revision, limit: SpanLimit): ChangeSpan;
  /** Opens a committed revision that is not compacted. Close it before the store is replaced. */
  readRevision(revision: Revision): RevisionReader;
  /** Returns the version that a change replaced, or null if the key did not exist or that version is compacted. */
  previousOf(change: StoredKeyValue): StoredKeyValue | null;
  /**
   * etcd's HashKV up to `revision` (0 means the newest). Awaits `pause` between slices, so requests continue. Resolves
   * with an error if the revision is compacted or in the future.
   */
  hashByRevision(revision: number, pause: () => Promise<void>): Promise<RevisionHash | EtcdError>;
  /** The result that `hashByRevision` had just before a recent compaction at `revision`, or null if none is kept. */
  compactionHash(revision: number, pause: () => Promise<void>): Promise<RevisionHash | null>;
  /** Keeps every currently readable version until the returned function is called. Hold it only for a bounded time. */
  pin(): () => void;
  /** Like `pin`, with a view of the pinned history. Close it before the store is replaced. */
  pinHistory(): PinnedHistory;
}
