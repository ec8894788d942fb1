/** How the buckets share LMDB's one tree: a record's key is its bucket's number, then the key's own bytes. */
import { assert } from "../../../base/assert.ts";
import { BUCKETS, type Bucket, KEY_MAX_BYTES } from "../backend.ts";

/** The bucket's number and the key's own bytes, which are never joined outside LMDB's buffer. */
export type Name = [number, Uint8Array];

export const NO_BYTES: Uint8Array = new Uint8Array(0);
/** The first two records, which every commit writes. Releases without a manifest never read the second. */
export const BASE_NAME: Name = [0, NO_BYTES];
export const MANIFEST_NAME: Name = [0, Buffer.from("\0manifest")];
/** The bucket `key` had this number before the first release. */
export const FORMER_NUMBER = 1;
export const LAST_NUMBER: number = BUCKETS.length + 1;

/** The bucket `key` comes last: its records arrive in order, and only at the end of the tree does LMDB leave full pages behind. */
export function numberOf(bucket: Bucket): number {
  return bucket === "key" ? LAST_NUMBER : BUCKETS.indexOf(bucket) + 1;
}

export function nameOf(bucket: Bucket, key: Uint8Array): Name {
  assert(key.length <= KEY_MAX_BYTES, "a key is no longer than any backend takes", { bytes: key.length });
  return [numberOf(bucket), key];
}
