/** The limits on what one history, or one epoch of a long run, may hold, and the count of what it does hold. */
import { getHeapStatistics } from "node:v8";
import { formatCount } from "../model/format.ts";

const MEBIBYTE = 2 ** 20;
export const HEAP_BYTES: number = getHeapStatistics().heap_size_limit;

/** The most operations of a run, in epochs too. A put's value is its id, and values are 31-bit numbers. */
export const OPERATION_IDS_MAX = 2_000_000_000;

export type Resource =
  | "operations"
  | "events"
  | "deliveries"
  | "watcherRecords"
  | "leaseRecords"
  | "lockRecords"
  | "timings"
  | "oddResponses"
  | "texts"
  | "customRecords"
  | "customBytes"
  | "listBytes"
  | "callBytes";

export type Amounts = Readonly<Record<Resource, number>>;

export const HISTORY_LIMITS: Amounts = {
  // Each takes about 45 bytes, and 50% more during checking.
  operations: 25_000_000,
  events: 25_000_000,
  // An event that many watchers share counts once in `events`. A delivery takes 12 bytes, and 32 during checking.
  deliveries: 75_000_000,
  // Each of these takes about 150 bytes.
  watcherRecords: 2_000_000,
  leaseRecords: 1_000_000,
  lockRecords: 500_000,
  timings: 4_000_000,
  oddResponses: 2_000_000,
  texts: 200_000,
  customRecords: 1_000_000,
  // Characters of JSON.
  customBytes: 128 * MEBIBYTE,
  // Estimates of the heap that checking them needs, which must leave room for a verdict and a report.
  listBytes: HEAP_BYTES / 2,
  callBytes: Math.min(768 * MEBIBYTE, HEAP_BYTES / 3),
};

/** An epoch ends early at this share of any limit of a history, which is 250,000 operations. */
const EPOCH_SHARE_MAX = 0.01;
/** Each watcher costs an epoch as much as 30 deliveries, so 10,000 of them need longer epochs: 3,000,000 deliveries. */
const EPOCH_DELIVERIES_SHARE_MAX = 0.04;

const NOUNS: Readonly<Record<Resource, string>> = {
  operations: "operations",
  events: "watch events",
  deliveries: "deliveries of watch events",
  watcherRecords: "records of watchers",
  leaseRecords: "lease requests",
  lockRecords: "lock requests",
  timings: "timed lists, lease requests and lock handovers",
  oddResponses: "responses with unexpected fields, other ids or another term",
  texts: "distinct errors and unknown values",
  customRecords: "custom entries",
  customBytes: "custom entries",
  listBytes: "lists",
  callBytes: "calls",
};

export const RESOURCES: readonly Resource[] = Object.keys(NOUNS) as Resource[];

/** An amount with its unit: "25,000,000 operations", or "768 MiB of calls". */
export function amountText(resource: Resource, amount: number): string {
  if (resource.endsWith("Bytes")) return `${formatCount(Math.ceil(amount / MEBIBYTE))} MiB of ${NOUNS[resource]}`;
  return `${formatCount(Math.round(amount))} ${NOUNS[resource]}`;
}

export interface LimitOptions {
  /** Replaces some of `HISTORY_LIMITS`. */
  readonly limits?: Partial<Amounts> | undefined;
  /** Called once, when the first limit is exceeded, with a text such as "25,000,000 operations". */
  readonly onLimit?: ((limit: string) => void) | undefined;
}

interface Meter {
  used: number;
  readonly limit: number;
}

/** Counts what has been recorded since the run or its current epoch began. */
export class Usage {
  readonly limits: Amounts;
  readonly #meters: Readonly<Record<Resource, Meter>>;
  #onLimit: LimitOptions["onLimit"];

  constructor({ limits, onLimit }: LimitOptions) {
    this.limits = { ...HISTORY_LIMITS, ...limits };
    const meters = RESOURCES.map((resource) => [resource, { used: 0, limit: this.limits[resource] }]);
    this.#meters = Object.fromEntries(meters);
    this.#onLimit = onLimit;
  }

  /** Returns whether the total is still within its limit. */
  add(resource: Resource, amount = 1): boolean {
    const meter = this.#meters[resource];
    meter.used += amount;
    if (meter.used <= meter.limit) return true;
    this.exceed(resource, meter.limit);
    return false;
  }

  exceed(resource: Resource, limit: number): void {
    const onLimit = this.#onLimit;
    this.#onLimit = undefined;
    onLimit?.(amountText(resource, limit));
  }

  /** The largest share of any limit that is used. */
  get share(): number {
    return Math.max(...RESOURCES.map((resource) => this.#shareOf(resource)));
  }

  /** Whether an epoch that holds this much should end. */
  get fillsEpoch(): boolean {
    return RESOURCES.some((resource) => {
      const shareMax = resource === "deliveries" ? EPOCH_DELIVERIES_SHARE_MAX : EPOCH_SHARE_MAX;
      return this.#shareOf(resource) >= shareMax;
    });
  }

  reset(): void {
    for (const resource of RESOURCES) this.#meters[resource].used = 0;
  }

  #shareOf(resource: Resource): number {
    const { used, limit } = this.#meters[resource];
    return used / limit;
  }
}
