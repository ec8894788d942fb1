/**
 * Produces the backup for `snapshot save`: a point-in-time copy of the store as a bbolt file that etcd's own tools can
 * restore (etcd's server/storage/schema).
 */
import { bytesAfter } from "../../base/bytes.ts";
import { AUTH_BUCKETS, authRange } from "../auth/buckets.ts";
import type { BackendView, Bucket, Range } from "../backend/backend.ts";
import { type BoltBucket, type BoltFile, type BoltRow, boltFileOf } from "../bolt/write.ts";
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
const NO_BYTES = new Uint8Array(0);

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
    (sizesOnly) =>
      slicesOf(view, bucket, { ...range, ...slice }, sizesOnly, pause);
  return [
    { name: "alarm", rows: all("alarm") },
    ...AUTH_BUCKETS.map((name) => {
      const { from, to } = authRange(name);
      const rows = all("auth", { from, to });
      return { name, rows: (sizesOnly: boolean) => withoutPrefix(from.length, rows(sizesOnly)) };
    }),
    { name: "cluster", rows: () => fixedRows({ clusterVersion: version }) },
    { name: "key", rows: (sizesOnly) => withRevisionPlaceholder(compactedIn(view), all("key")(sizesOnly)) },
    { name: "lease", rows: all("lease") },
    // The member buckets stay empty, because a restore creates a new membership.
    { name: "members", rows: () => fixedRows({}) },
    { name: "members_removed", rows: () => fixedRows({}) },
    { name: "meta", rows: () => fixedRows(metaRows(view, version)) },
  ];
}

/**
 * Yields a bucket's rows in slices, each within the limits of `range`. With `sizesOnly`, values are not copied and only
 * their lengths are valid.
 */
async function* slicesOf(
  view: BackendView,
  bucket: Bucket,
  range: Range,
  sizesOnly: boolean,
  pause: Pause,
): AsyncGenerator<readonly BoltRow[]> {
  for (let { from = NO_BYTES } = range; ;) {
    const bounds = { ...range, from };
    const seen: BoltRow[] = [];
    if (sizesOnly) view.scan(bucket, bounds, (key, value) => seen.push({ key, value }));
    const rows = sizesOnly ? seen : view.range(bucket, bounds);
    const last = rows.at(-1);
    if (last === undefined) return;
    yield rows;
    from = bytesAfter(last.key);
    await pause();
  }
}

async function* withoutPrefix(
  length: number,
  slices: AsyncIterable<readonly BoltRow[]>,
): AsyncGenerator<readonly BoltRow[]> {
  for await (const rows of slices) yield rows.map(({ key, value }) => ({ key: key.subarray(length), value }));
}

/**
 * Appends an empty placeholder row if a restore bumped the revision above the last change, because etcd's tools take
 * the revision from the last row.
 */
async function* withRevisionPlaceholder(
  revision: number,
  slices: AsyncIterable<readonly BoltRow[]>,
): AsyncGenerator<readonly BoltRow[]> {
  let last = 0;
  for await (const rows of slices) {
    last = mainOf((rows.at(-1) as BoltRow).key);
    yield rows;
  }
  if (revision > last) yield [{ key: revisionKey(revision, 0, false), value: NO_BYTES }];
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

async function* fixedRows(rows: Readonly<Record<string, Uint8Array>>): AsyncGenerator<readonly BoltRow[]> {
  yield Object.keys(rows)
    .sort()
    .map((name) => ({ key: Buffer.from(name), value: rows[name] as Uint8Array }));
}

function number64(value: number): Uint8Array {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(BigInt(value));
  return bytes;
}
