/** Decides from the readings of one member's database size how much more a load may write. */
import { spaceOf, type WriteBudget } from "../../load/write-budget.ts";

/** What a load leaves of the quota for other clients: a share, and at least one request of etcd's largest size. */
const RESERVE = { share: 0.05, minBytes: 2 * 1024 ** 2, maxShare: 0.25 } as const;
/** A commit copies each leaf that it changes, and bbolt does not split one with fewer values than this. */
const LEAF_VALUES = 5;
/** A tombstone's revision and page entry. With its key, it counts twice, for pages that are half empty. */
const TOMBSTONE_BYTES = 40;
/** The time after which the size includes an applied write. etcd commits its backend every 100 ms by default. */
const COMMIT_LAG_MS = 500;
/** Readings count for this long. */
const WINDOW_MS = 1000;
/** Growth that the write budget does not explain is extrapolated for this many windows. */
const HORIZON_WINDOWS = 2;

/** What is known of a load's writes before it starts. */
export interface Demand {
  /** The largest write, in bytes. */
  readonly largestBytes: number;
  /** The most that the command may write, in bytes of keys and values. It may be infinite. */
  readonly totalBytes: number;
  /** The threads that write. Each may send one write beyond the budget. Default: 1. */
  readonly threads?: number | undefined;
  /** The keys that may be deleted at the end, and the length of each. Their tombstones take space too. */
  readonly keys?: { readonly count: number; readonly keyBytes: number };
  /** The keys and values of a preload, in bytes. */
  readonly preloadBytes?: number;
  /** The load only reads after one write, which may therefore use the reserve. */
  readonly isSingleWrite?: boolean;
}

type Totals = Pick<WriteBudget, "sentBytes" | "endedBytes" | "writes">;

interface Reading {
  readonly atMs: number;
  readonly sizeBytes: number;
  /** The budget's ended writes, and those of them that the size certainly includes. */
  readonly endedBytes: number;
  readonly committedBytes: number;
}

export class Headroom {
  readonly #demand: Demand;
  /** The size that the database should not exceed. */
  readonly #ceilingBytes: number;
  /** Those of the last window and the one before them, oldest first. */
  #readings: readonly Reading[] = [];

  /** `quotaBytes` may be infinite. */
  constructor(quotaBytes: number, demand: Demand) {
    const { largestBytes, threads = 1, isSingleWrite } = demand;
    const reserved = Math.min(RESERVE.maxShare, Math.max(RESERVE.share, RESERVE.minBytes / quotaBytes));
    const overshootBytes = LEAF_VALUES * largestBytes + threads * spaceOf(largestBytes);
    this.#demand = demand;
    this.#ceilingBytes = quotaBytes * (isSingleWrite ? 1 : 1 - reserved) - overshootBytes;
  }

  /** Whether a preload could fit if it reused every free page. */
  fitsPreload(inUseBytes: number): boolean {
    return inUseBytes + (this.#demand.preloadBytes ?? 0) < this.#ceilingBytes;
  }

  /**
   * Adds a reading, with the time and the budget's totals from when it was requested. Returns the limit for the
   * budget's `sentBytes`, or null if the load must end now.
   */
  limitAfter(atMs: number, sizeBytes: number, { sentBytes, endedBytes, writes }: Totals): number | null {
    const committedBytes = this.#readings.findLast((one) => one.atMs <= atMs - COMMIT_LAG_MS)?.endedBytes ?? 0;
    const start = this.#readings.findLastIndex((one) => one.atMs <= atMs - WINDOW_MS);
    this.#readings = [...this.#readings.slice(Math.max(0, start)), { atMs, sizeBytes, endedBytes, committedBytes }];
    const oldest = this.#readings[0] as Reading;
    const { count = 0, keyBytes = 0 } = this.#demand.keys ?? {};
    const ceilingBytes = this.#ceilingBytes - Math.min(count, writes) * 2 * (keyBytes + TOMBSTONE_BYTES);
    // Other clients' writes, leases and locks are not in the budget.
    const unexplainedBytes = Math.max(0, sizeBytes - oldest.sizeBytes - (sentBytes - oldest.committedBytes));
    if (sizeBytes + HORIZON_WINDOWS * unexplainedBytes >= ceilingBytes) return null;
    // Every reading gives a safe limit. One from during a burst counts its writes twice, so the best is taken.
    const limits = this.#readings.map((one) => one.committedBytes + ceilingBytes - one.sizeBytes);
    return Math.max(...limits) - unexplainedBytes;
  }
}
