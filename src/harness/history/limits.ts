/** The limits on what one history, or one epoch of a long run, may hold, and the count of what it does hold. */
import { getHeapStatistics } from "node:v8";
import { formatCount } from "../model/format.ts";

const MEBIBYTE = 2 ** 20;
const HEAP_BYTES = getHeapStatistics().heap_size_limit;

/** The most operations of a run, in epochs too. A put's value is its id, and values are 31-bit numbers. */
export const OPERATION_IDS_MAX = 2_000_000_000;

export type Resource =
  | "operations"
  | "events"
  | "watcherRecords"
  | "leaseRecords"
  | "lockRecords"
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
  // Each of these takes about 150 bytes.
  watcherRecords: 2_000_000,
  leaseRecords: 1_000_000,
  lockRecords: 500_000,
  oddResponses: 2_000_000,
  texts: 200_000,
  customRecords: 1_000_000,
  // Characters of JSON.
  customBytes: 128 * MEBIBYTE,
  // Estimates of the heap that checking them needs, which must leave room for a verdict and a report.
  listBytes: HEAP_BYTES / 2,
  callBytes: Math.min(768 * MEBIBYTE, HEAP_BYTES / 3),
};

const NOUNS: Readonly<Record<Resource, string>> = {
  operations: "operations",
  events: "watch events",
  watcherRecords: "records of watchers",
  leaseRecords: "lease requests",
  lockRecords: "lock requests",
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

/** Counts what has been recorded since the run or its current epoch began. */
export class Usage {
  readonly limits: Amounts;
  readonly #used = Object.fromEntries(RESOURCES.map((resource) => [resource, 0])) as Record<Resource, number>;
  #onLimit: LimitOptions["onLimit"];

  constructor({ limits, onLimit }: LimitOptions) {
    this.limits = { ...HISTORY_LIMITS, ...limits };
    this.#onLimit = onLimit;
  }

  /** Returns whether the total is still within its limit. */
  add(resource: Resource, amount = 1): boolean {
    this.#used[resource] += amount;
    if (this.#used[resource] <= this.limits[resource]) return true;
    this.exceed(resource, this.limits[resource]);
    return false;
  }

  exceed(resource: Resource, limit: number): void {
    const onLimit = this.#onLimit;
    this.#onLimit = undefined;
    onLimit?.(amountText(resource, limit));
  }

  /** The largest share of any limit that is used. */
  get share(): number {
    return Math.max(...RESOURCES.map((resource) => this.#used[resource] / this.limits[resource]));
  }

  reset(): void {
    for (const resource of RESOURCES) this.#used[resource] = 0;
  }
}
