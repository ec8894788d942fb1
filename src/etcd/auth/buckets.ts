/**
 * etcd stores auth data in three buckets. We store it in the one bucket `auth`, with etcd's bucket name as key prefix.
 */
export const AUTH_BUCKETS = ["auth", "authRoles", "authUsers"] as const;
export type AuthBucket = (typeof AUTH_BUCKETS)[number];

/**
 * Maximum length of a user or role name. etcd has no limit; this one keeps the prefixed name within the backend's key
 * size limit.
 */
export const NAME_MAX_BYTES = 1000;

/** Returns the key range of an etcd bucket within our `auth` bucket. `from` is the prefix: the name and a slash. */
export function authRange(bucket: AuthBucket): { readonly from: Uint8Array; readonly to: Uint8Array } {
  const [from, to] = [Buffer.from(`${bucket}/`), Buffer.from(`${bucket}0`)];
  return { from, to };
}

/** Returns our key for a row of an etcd auth bucket. */
export function authKey(bucket: AuthBucket, name: string): Uint8Array {
  return Buffer.from(`${bucket}/${name}`);
}
