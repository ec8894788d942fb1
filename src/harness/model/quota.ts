/** The backend quota of a store, and whether it explains "database space exceeded". */

export const DEFAULT_QUOTA_BYTES: number = 2 * 1024 ** 3;
/** Sizes are only sampled, so a database may have grown to twice its largest sample, plus this much. */
export const UNSEEN_GROWTH_BYTES: number = 64 * 1024 ** 2;

/** The quota for a value of `--quota-backend-bytes`: etcd's default if it is 0 or absent, and infinite if negative. */
export function quotaBytesOf(flag: number | undefined): number {
  const bytes = flag || DEFAULT_QUOTA_BYTES;
  return bytes < 0 ? Number.POSITIVE_INFINITY : bytes;
}

/** Whether a database may have reached its quota. `peakBytes` is its largest sampled size, if that is known. */
export function mayReachQuota(quotaBytes: number, peakBytes: number | undefined): boolean {
  return peakBytes === undefined ? Number.isFinite(quotaBytes) : 2 * peakBytes + UNSEEN_GROWTH_BYTES >= quotaBytes;
}

/**
 * Parses a quota such as "8GiB", "500MB" or "1048576" into bytes, and "none" into infinity. Returns null for any other
 * text.
 */
export function parseQuota(text: string): number | null {
  if (text === "none") return Number.POSITIVE_INFINITY;
  const [, amount, unit = "", binary] = /^(\d{1,15}(?:\.\d+)?) ?(?:([KMGT])(i)?)?B?$/i.exec(text) ?? [];
  const power = ["", "K", "M", "G", "T"].indexOf(unit.toUpperCase());
  return Math.floor(Number(amount) * (binary === undefined ? 1000 : 1024) ** power) || null;
}
