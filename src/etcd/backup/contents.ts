/** Reads the contents of a backup: an etcd (bbolt) database, or an LMDB database as earlier releases saved it. */
import { bytesAfter } from "../../base/bytes.ts";
import { CodecError } from "../../base/codec.ts";
import { crc32c } from "../../base/crc32c.ts";
import { KeyValue } from "../../proto/gen/mvccpb.ts";
import { AUTH_BUCKETS, authRange, NAME_MAX_BYTES } from "../auth/buckets.ts";
import { BUCKETS, type Bucket, type BucketReader, type Change, type KeyValue as Row } from "../backend/backend.ts";
import { READ_SLICE } from "../model.ts";
import { isRevisionKey, isTombstoneKey, mainOf } from "../mvcc/revision-key.ts";
import { COMPACTION_ROWS, SAME_BUCKETS } from "./schema.ts";

/** A database's buckets, in its own order. `BoltReader` implements this. */
export interface Contents {
  buckets(): Promise<readonly string[]>;
  /** Yields a bucket's rows in batches; nothing if the bucket does not exist. */
  rows(bucket: string): AsyncIterable<readonly Row[]>;
}

/** What `snapshot status` reports. */
export interface Summary {
  /** CRC-32C over each bucket's name, keys and values. */
  readonly hash: number;
  /** The newest revision; 0 if nothing was ever written. */
  readonly revision: number;
  /** Number of live keys at that revision. */
  readonly keys: number;
  /** The storage version. Empty for an LMDB database, and for etcd before 3.6. */
  readonly version: string;
}

/** The backup is corrupt, or contains data that cannot be restored. */
export class BackupError extends Error {
  override readonly name = "BackupError";
}

type FullChange = Change & Row;

export function contentsOfStore(reader: BucketReader): Contents {
  return {
    buckets: async () => BUCKETS,
    async *rows(bucket) {
      for (let from: Uint8Array = new Uint8Array(0); ;) {
        const rows = reader.range(bucket as Bucket, { from, ...READ_SLICE });
        const last = rows.at(-1);
        if (last === undefined) return;
        yield rows;
        from = bytesAfter(last.key);
      }
    },
  };
}

export async function summaryOf(contents: Contents): Promise<Summary> {
  const liveKeys = new Set<string>();
  let [hash, revision, version] = [0, 0, ""];
  for (const bucket of await contents.buckets()) {
    hash = crc32c(Buffer.from(bucket), hash);
    for await (const rows of contents.rows(bucket)) {
      for (const { key, value } of rows) {
        hash = crc32c(value, crc32c(key, hash));
        if (bucket === "meta" && String(Buffer.from(key)) === "storageVersion") version = String(Buffer.from(value));
        if (bucket !== "key") continue;
        revision = mainOf(key);
        const name = Buffer.from(KeyValue.decode(value).key).toString("latin1");
        if (isTombstoneKey(key)) liveKeys.delete(name);
        else liveKeys.add(name);
      }
    }
  }
  return { hash, revision, keys: liveKeys.size, version };
}

/** Yields the records that a restore writes from an LMDB database: everything except the cluster membership. */
export async function* changesOfStore(contents: Contents): AsyncGenerator<readonly Change[]> {
  for (const bucket of BUCKETS)
    if (bucket !== "members" && bucket !== "meta") yield* changesIn(contents.rows(bucket), bucket);
  yield* compactionsIn(contents);
}

/** Like `changesOfStore`, for an etcd (bbolt) database. Rejects with `BackupError`. */
export async function* changesOfEtcd(contents: Contents): AsyncGenerator<readonly Change[]> {
  for (const bucket of SAME_BUCKETS)
    for await (const changes of changesIn(contents.rows(bucket), bucket))
      yield bucket === "key" ? changes.filter(isKeyChange) : changes;
  for (const name of AUTH_BUCKETS) {
    const { from } = authRange(name);
    for await (const changes of changesIn(contents.rows(name), "auth"))
      yield changes.map((change) => ({ ...change, key: Buffer.concat([from, change.key]) }));
  }
  yield* compactionsIn(contents);
}

async function* compactionsIn(contents: Contents): AsyncGenerator<readonly Change[]> {
  for await (const changes of changesIn(contents.rows("meta"), "meta"))
    yield changes.filter(({ key }) => COMPACTION_ROWS.includes(Buffer.from(key).toString()));
}

async function* changesIn(
  slices: AsyncIterable<readonly Row[]>,
  bucket: Bucket,
): AsyncGenerator<readonly FullChange[]> {
  for await (const rows of slices) {
    if (rows.some(({ key }) => key.length > NAME_MAX_BYTES))
      throw new BackupError(`a key in bucket ${bucket} is longer than ${NAME_MAX_BYTES} bytes`);
    yield rows.map(({ key, value }) => ({ bucket, key, value }));
  }
}

/**
 * Returns false for the empty placeholder row that a revision bump leaves. Throws `BackupError` for a malformed row.
 */
function isKeyChange({ key, value }: Row): boolean {
  if (value.length === 0) return false;
  try {
    const { key: name, version } = KeyValue.decode(value);
    if (isRevisionKey(key) && name.length > 0 && (version === 0) === isTombstoneKey(key)) return true;
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
  }
  throw new BackupError(`damaged: record ${Buffer.from(key).toString("hex")} of bucket key is not a valid key-value`);
}
