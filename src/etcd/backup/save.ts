/** A client's backup: the store as of one moment, as a file that etcd's own tools restore (etcd's server/storage/schema). */
import { bytesAfter } from "../../base/bytes.ts";
import { AUTH_BUCKETS, authRange } from "../auth/buckets.ts";
import type { BackendView, Bucket, Range } from "../backend/backend.ts";
import { type BoltBucket, type BoltFile, type BoltRow, boltFileOf } from "../bolt/write.ts";
import { READ_SLICE } from "../model.ts";
import { mainOf, revisionKey } from "../mvcc/revision-key.ts";
import { COMPACTION_ROWS } from "./schema.ts";

export interface Backup extends BoltFile {
  /** The first of etcd's releases that starts from it. */
  readonly version: string;
  /** In any case. */
  close(): void;
}

/** Lets others have their turn; rejects when nobody wants the backup any more. */
type Pause = () => Promise<void>;

/** etcd's line of releases whose data this is: the first that starts from it. */
const STORAGE_VERSION = "3.7.0";
const NO_BYTES = new Uint8Array(0);

/**
 * Reads the store once in slices, for its size, and again while the backup is read. Closes the view with the backup, or when it rejects.
 * `version`: a lower one, of a cluster that is going back to it.
 */
export async function backupOf(view: BackendView, pause: Pause, version: string = STORAGE_VERSION): Promise<Backup> {
  try {
    const file = await boltFileOf(bucketsOf(view, pause, Buffer.from(version)));
    return { ...file, version, close: () => view.close() };
  } catch (error) {
    view.close();
    throw error;
  }
}

function bucketsOf(view: BackendView, pause: Pause, version: Uint8Array): readonly BoltBucket[] {
  const all =
    (bucket: Bucket, range: Range = {}): BoltBucket["rows"] =>
    (sizesOnly) =>
      slicesOf(view, bucket, range, sizesOnly, pause);
  return [
    { name: "alarm", rows: all("alarm") },
    ...AUTH_BUCKETS.map((name) => {
      const { from, to } = authRange(name);
      const rows = all("auth", { from, to });
      return { name, rows: (sizesOnly: boolean) => withoutPrefix(from.length, rows(sizesOnly)) };
    }),
    { name: "cluster", rows: () => only({ clusterVersion: version }) },
    { name: "key", rows: (sizesOnly) => upTo(compactedIn(view), all("key")(sizesOnly)) },
    { name: "lease", rows: all("lease") },
    // Whoever restores it has other members.
    { name: "members", rows: () => only({}) },
    { name: "members_removed", rows: () => only({}) },
    { name: "meta", rows: () => only(metaRows(view, version)) },
  ];
}

/** With `sizesOnly` the values are where the store has them, and not to be looked at. */
async function* slicesOf(
  view: BackendView,
  bucket: Bucket,
  range: Range,
  sizesOnly: boolean,
  pause: Pause,
): AsyncGenerator<readonly BoltRow[]> {
  for (let { from = NO_BYTES } = range; ; ) {
    const bounds = { ...range, from, ...READ_SLICE };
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

/** A restore may have raised the revision above that of the last change: etcd's tools look for it in a row without a value. */
async function* upTo(revision: number, slices: AsyncIterable<readonly BoltRow[]>): AsyncGenerator<readonly BoltRow[]> {
  let last = 0;
  for await (const rows of slices) {
    last = mainOf((rows.at(-1) as BoltRow).key);
    yield rows;
  }
  if (revision > last) yield [{ key: revisionKey(revision, 0, false), value: NO_BYTES }];
}

/** 0: nothing was ever compacted. */
function compactedIn(view: BackendView): number {
  return Math.max(0, ...compactionRows(view).map(([, revision]) => mainOf(revision)));
}

function compactionRows(view: BackendView): readonly (readonly [string, Uint8Array])[] {
  const rows = view.range("meta", {}).map(({ key, value }) => [Buffer.from(key).toString(), value] as const);
  return rows.filter(([name]) => COMPACTION_ROWS.includes(name));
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

async function* only(rows: Readonly<Record<string, Uint8Array>>): AsyncGenerator<readonly BoltRow[]> {
  yield Object.keys(rows)
    .sort()
    .map((name) => ({ key: Buffer.from(name), value: rows[name] as Uint8Array }));
}

function number64(value: number): Uint8Array {
  const bytes = Buffer.alloc(8);
  bytes.writeBigUInt64BE(BigInt(value));
  return bytes;
}
