/** Maps buckets onto LMDB's single tree: a record's key is its bucket number followed by the key bytes. */
import { assert } from "../../../base/assert.ts";
import { BUCKETS, type Bucket, KEY_MAX_BYTES } from "../backend.ts";

/** A record's key: bucket number and key bytes. They are concatenated only in LMDB's own buffer. */
export type RecordKey = [number, Uint8Array];

export const NO_BYTES: Uint8Array = new Uint8Array(0);
/**
 * The keys of the first two records, the log position and the manifest, which every commit writes. Releases without a
 * manifest ignore the second.
 */
export const BASE_KEY: RecordKey = [0, NO_BYTES];
export const MANIFEST_KEY: RecordKey = [0, Buffer.from("\0manifest")];
export const KEY_BUCKET_NUMBER: number = BUCKETS.length + 1;

/** The `key` bucket comes last: its records arrive in order, and LMDB leaves pages full only at the end of the tree. */
export function bucketNumberOf(bucket: Bucket): number {
  return bucket === "key" ? KEY_BUCKET_NUMBER : BUCKETS.indexOf(bucket) + 1;
}

export function recordKeyOf(bucket: Bucket, key: Uint8Array): RecordKey {
  assert(key.length <= KEY_MAX_BYTES, "a key is at most KEY_MAX_BYTES long", { bytes: key.length });
  return [bucketNumberOf(bucket), key];
}
