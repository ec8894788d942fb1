/** The backend quota of a store, and whether it explains "database space exceeded". */

const DEFAULT_QUOTA_BYTES = 2 * 1024 ** 3;
/** Sizes are only sampled, so a database may have grown to twice its largest sample, plus this much. */
const UNSEEN_GROWTH_BYTES = 64 * 1024 ** 2;

/** The quota for a value of `--quota-backend-bytes`: etcd's default if it is 0 or absent, and infinite if negative. */
export function quotaBytesOf(flag: number | undefined): number {
  const bytes = flag || DEFAULT_QUOTA_BYTES;
  return bytes < 0 ? Number.POSITIVE_INFINITY : bytes;
}

/** Whether a database may have reached its quota. `peakBytes` is its largest sampled size, if that is known. */
export function mayReachQuota(quotaBytes: number, peakBytes: number | undefined): boolean {
  return peakBytes === undefined ? Number.isFinite(quotaBytes) : 2 * peakBytes + UNSEEN_GROWTH_BYTES >= quotaBytes;
}
