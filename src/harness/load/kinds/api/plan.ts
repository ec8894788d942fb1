/** The settings of the `api` workload, and the kinds of step that its clients take. */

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

/** Relative weights. A feature whose weight is absent or 0 appears in no request, not even inside a transaction. */
export type ApiMix = { readonly [Kind in StepKind]?: number };

export interface ApiPlan {
  readonly clients: number;
  readonly ratePerSecond: number;
  readonly keys: number;
  readonly mix: ApiMix;
  readonly leaseTtlMs: number;
  readonly watchAll: boolean;
  /** These two are absent unless a plan sets them, so that other plans keep their fingerprints. */
  readonly permissions?: "fixed" | "changing" | undefined;
  readonly edgeValues?: boolean | undefined;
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
