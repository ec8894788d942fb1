/**
 * Produces the backup for `snapshot save`: a point-in-time copy of the store as a bbolt file that etcd's own tools can
 * restore (etcd's server/storage/schema).
 */
import { bytesAfter } from "../../base/bytes.ts";
import { AUTH_BUCKETS, authRange } from "../auth/buckets.ts";
import type { BackendView, BatchRange, Bucket, Range, VisitBatch } from "../backend/backend.ts";
import { scanBatches } from "../backend/scan-batches.ts";
import { type AddRow, type BoltBucket, type BoltFile, boltFileOf } from "../bolt/write.ts";
import { KNOBS, type Knobs } from "../knobs.ts";
import { mainOf, revisionKey } from "../mvcc/revision-key.ts";
import { COMPACTION_ROWS } from "./schema.ts";

export interface Backup extends BoltFile {
  /** The storage version: the oldest etcd release that can start from this backup. */
  readonly version: string;
  /** Releases the store's snapshot. Always call it, even if the backup was not read. */
  close(): void;
}

/** Yields to the event loop. Rejects if the backup was cancelled. */
type Pause = () => Promise<void>;

/** The default storage version of a backup. */
const STORAGE_VERSION = "3.7.0";

/**
 * Scans the view once in slices to compute the size, and again while the backup is read. Closes the view when the
 * backup is closed, or on failure. Pass a lower `version` during a downgrade.
 */
export async function backupOf(
  view: BackendView,
  pause: Pause,
  version: string = STORAGE_VERSION,
  slice: Knobs["scan"] = KNOBS.scan,
): Promise<Backup> {
  try {
    const file = await boltFileOf(bucketsOf(view, pause, slice, Buffer.from(version)));
    return { ...file, version, close: () => view.close() };
  } catch (error) {
    view.close();
    throw error;
  }
}

function bucketsOf(view: BackendView, pause: Pause, slice: Knobs["scan"], version: Uint8Array): readonly BoltBucket[] {
  const all =
    (bucket: Bucket, range: Range = {}): BoltBucket["rows"] =>
    (add, sizesOnly) =>
      slicesOf(view, bucket, { ...range, ...slice, sizesOnly }, add, pause);
  async function* keyRows(add: AddRow, sizesOnly: boolean): AsyncGenerator<void> {
    const last = yield* slicesOf(view, "key", { ...slice, sizesOnly }, add, pause);
    // A restore may have bumped the revision above the last change. etcd's tools take the revision from the last row,
    // so an empty placeholder follows then.
    const compacted = compactedIn(view);
    if (compacted <= (last === null ? 0 : mainOf(last))) return;
    const placeholder = revisionKey(compacted, 0, false);
    add(placeholder, placeholder.length);
  }
  return [
    { name: "alarm", rows: all("alarm") },
    ...AUTH_BUCKETS.map((name): BoltBucket => {
      const { from, to } = authRange(name);
      const rows = all("auth", { from, to });
      return { name, rows: (add, sizesOnly) => rows(withoutPrefix(from.length, add), sizesOnly) };
    }),
    { name: "cluster", rows: (add) => fixedRows({ clusterVersion: version }, add) },
    { name: "key", rows: keyRows },
    { name: "lease", rows: all("lease") },
    // The member buckets stay empty, because a restore creates a new membership.
    { name: "members", rows: () => [] },
    { name: "members_removed", rows: () => [] },
    { name: "meta", rows: (add) => fixedRows(metaRows(view, version), add) },
  ];
}

/** Adds a bucket's rows in slices, each within the limits of `range`. Returns the last key, or null without any. */
async function* slicesOf(
  view: BackendView,
  bucket: Bucket,
  range: BatchRange,
  add: AddRow,
  pause: Pause,
): AsyncGenerator<void, Uint8Array | null> {
  const addBatch: VisitBatch = (bytes, offsets) => {
    for (let i = 0; i + 2 < offsets.length; i += 2) {
      const keyAt = offsets[i] as number;
      add(bytes.subarray(keyAt, offsets[i + 2]), (offsets[i + 1] as number) - keyAt);
    }
  };
  for (let last: Uint8Array | null = null; ;) {
    const next = scanBatches(view, bucket, last === null ? range : { ...range, from: bytesAfter(last) }, addBatch);
    if (next === null) return last;
    last = next;
    yield;
    await pause();
  }
}

function withoutPrefix(length: number, add: AddRow): AddRow {
  return (row, keyBytes) => add(row.subarray(length), keyBytes - length);
}

/** Returns the compacted revision, or 0 if the store was never compacted. */
function compactedIn(view: BackendView): number {
  return Math.max(0, ...compactionRows(view).map(([, revision]) => mainOf(revision)));
}

function compactionRows(view: BackendView): readonly (readonly [string, Uint8Array])[] {
  // Look up each row, because the bucket may also hold a large v2 store, which backups leave out as in etcd.
  return COMPACTION_ROWS.flatMap((name) => {
    const from = Buffer.from(name);
    return view.range("meta", { from, to: bytesAfter(from) }).map(({ value }) => [name, value] as const);
  });
}

function metaRows(view: BackendView, version: Uint8Array): Readonly<Record<string, Uint8Array>> {
  const { index, term } = view.base;
  return {
    consistent_index: number64(index),
    term: number64(term),
    storageVersion: version,
    ...Object.fromEntries(compactionRows(view)),
  };
}

function* fixedRows(rows: Readonly<Record<string, Uint8Array>>, add: AddRow): Generator<void> {
  for (const name of Object.keys(rows).sort()) {
    const key = Buffer.from(name);
    add(Buffer.concat([key, rows[name] as Uint8Array]), key.length);
  }
  yield;
}

function number64(value: number): Uint8Array {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(BigInt(value));
  return bytes;
}
