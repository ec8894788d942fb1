/** What a backup holds: a database of etcd's, or one of ours as earlier versions saved it. */
import { bytesAfter } from "../../base/bytes.ts";
import { CodecError } from "../../base/codec.ts";
import { crc32c } from "../../base/crc32c.ts";
import { KeyValue } from "../../proto/gen/mvccpb.ts";
import { AUTH_BUCKETS, authRange, NAME_MAX_BYTES } from "../auth/buckets.ts";
import { BUCKETS, type Bucket, type BucketReader, type Change, type KeyValue as Row } from "../backend/backend.ts";
import { READ_SLICE } from "../model.ts";
import { isRevisionKey, isTombstoneKey, mainOf } from "../mvcc/revision-key.ts";
import { COMPACTION_ROWS, SAME_BUCKETS } from "./schema.ts";

/** A database's own buckets, in its order; `BoltReader` is one. */
export interface Contents {
  buckets(): Promise<readonly string[]>;
  /** None where there is no such bucket. */
  rows(bucket: string): AsyncIterable<readonly Row[]>;
}

/** As `snapshot status` tells of it. */
export interface Summary {
  /** CRC-32C over the name of each bucket, and its keys and values. */
  readonly hash: number;
  /** The newest; 0: nothing was ever written. */
  readonly revision: number;
  /** Those that are there at that revision. */
  readonly keys: number;
}

/** It holds what cannot be taken over. */
export class BackupError extends Error {
  override readonly name = "BackupError";
}

type FullChange = Change & Row;

export function contentsOfStore(reader: BucketReader): Contents {
  return {
    buckets: async () => BUCKETS,
    async *rows(bucket) {
      for (let from: Uint8Array = new Uint8Array(0); ; ) {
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
  const living = new Set<string>();
  let [hash, revision] = [0, 0];
  for (const bucket of await contents.buckets()) {
    hash = crc32c(Buffer.from(bucket), hash);
    for await (const rows of contents.rows(bucket)) {
      for (const { key, value } of rows) {
        hash = crc32c(value, crc32c(key, hash));
        if (bucket !== "key") continue;
        revision = mainOf(key);
        const name = Buffer.from(KeyValue.decode(value).key).toString("latin1");
        if (isTombstoneKey(key)) living.delete(name);
        else living.add(name);
      }
    }
  }
  return { hash, revision, keys: living.size };
}

/** All that a new cluster takes over, as our store has it: everything but the members. */
export async function* changesOfStore(contents: Contents): AsyncGenerator<readonly Change[]> {
  for (const bucket of BUCKETS)
    if (bucket !== "members" && bucket !== "meta") yield* changesIn(contents.rows(bucket), bucket);
  yield* compactionsIn(contents);
}

/** The same of a database of etcd's. Rejects with `BackupError`. */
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
      throw new BackupError(`a name in the bucket ${bucket} is longer than ${NAME_MAX_BYTES} bytes`);
    yield rows.map(({ key, value }) => ({ bucket, key, value }));
  }
}

/** False: it stands only for a revision that was raised, together with the compaction at that. */
function isKeyChange({ key, value }: Row): boolean {
  if (value.length === 0) return false;
  try {
    const { key: name, version } = KeyValue.decode(value);
    if (isRevisionKey(key) && name.length > 0 && (version === 0) === isTombstoneKey(key)) return true;
  } catch (error) {
    if (!(error instanceof CodecError)) throw error;
  }
  throw new BackupError(`damaged: ${Buffer.from(key).toString("hex")} in the bucket key is no change of a key`);
}
