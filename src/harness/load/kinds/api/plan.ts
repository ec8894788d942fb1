/** The settings of the `api` workload, and the kinds of step that its clients take. */
import type { ApiRow } from "../../../model/api-rows.ts";

/** The default weight of each kind of step. docs/reference/plans.md describes them. */
export const DEFAULT_MIX = {
  put: 10,
  delete: 2,
  "delete-range": 2,
  "prev-kv": 5,
  ignore: 4,
  lease: 6,
  range: 6,
  query: 10,
  serializable: 6,
  historical: 6,
  txn: 12,
  "nested-txn": 8,
  append: 6,
  transfer: 6,
  watch: 2,
  "watch-past": 2,
  "watch-progress": 2,
} as const;

export type StepKind = keyof typeof DEFAULT_MIX;
export const STEP_KINDS: readonly StepKind[] = Object.keys(DEFAULT_MIX) as StepKind[];

const COMPARISONS = ["txn.compare-value", "txn.compare-revisions", "txn.compare-lease", "txn.compare-range"] as const;
const TRANSACTIONS = [...COMPARISONS, "txn.failure-branch", "txn.several-writes", "txn.read-only"] as const;
const WATCHES = ["watch.filters", "watch.cancel"] as const;

/** The requests that each kind of step sends. */
export const STEP_ROWS: Readonly<Record<StepKind, readonly ApiRow[]>> = {
  put: ["put.create", "put.overwrite"],
  delete: ["delete.key"],
  "delete-range": ["delete.range"],
  "prev-kv": ["put.prev-kv", "delete.prev-kv", "watch.prev-kv"],
  ignore: ["put.ignore-value", "put.ignore-lease"],
  lease: ["put.create", "lease.grant", "lease.attach", "lease.keep-alive", "lease.time-to-live", "lease.revoke"],
  range: ["range.key", "range.interval"],
  query: [
    "range.limit",
    "range.count-only",
    "range.keys-only",
    "range.sort-key",
    "range.sort-target",
    "range.revision-filters",
  ],
  serializable: ["range.serializable"],
  historical: ["range.revision"],
  txn: TRANSACTIONS,
  "nested-txn": [...TRANSACTIONS, "txn.nested"],
  append: ["txn.compare-revisions", "txn.several-writes", "txn.read-only"],
  transfer: ["txn.compare-revisions", "txn.several-writes", "txn.read-only"],
  watch: [...WATCHES, "watch.now"],
  "watch-past": [...WATCHES, "watch.history"],
  "watch-progress": ["watch.progress-request"],
};

/** Relative weights. A feature whose weight is absent or 0 appears in no request, not even inside a transaction. */
export type ApiMix = { readonly [Kind in StepKind]?: number };

export interface ApiPlan {
  readonly clients: number;
  readonly ratePerSecond: number;
  readonly keys: number;
  readonly mix: ApiMix;
  readonly leaseTtlMs: number;
  readonly watchAll: boolean;
  /** These three are absent unless a plan sets them, so that other plans keep their fingerprints. */
  readonly permissions?: "fixed" | "changing" | undefined;
  readonly edgeValues?: boolean | undefined;
  readonly gateway?: boolean | undefined;
}

/** The steps of `permissions` through all members together, which come on top of `ratePerSecond`. */
export const PROBES_PER_SECOND = 60;

/** Whether the mix has any of these kinds. */
export function hasStep(mix: ApiMix, ...kinds: readonly StepKind[]): boolean {
  return kinds.some((kind) => (mix[kind] ?? 0) > 0);
}

/** Whether the mix has a step that creates keys. */
export function createsKeys(mix: ApiMix): boolean {
  return hasStep(mix, "put", "prev-kv", "lease", "txn", "nested-txn", "append", "transfer");
}
