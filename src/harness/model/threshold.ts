/** Pass/fail criteria on a run's metrics, and their results. */
import type { MetricUnit } from "./metric.ts";
import type { Status } from "./outcome.ts";
import type { Qualifier } from "./qualifiers.ts";

/** A limit on one metric, such as `put.steady.p99 < 50ms`. */
export interface Threshold {
  /** The threshold as the user wrote it. */
  readonly text: string;
  /** The metric's name, spelled as in `text`. */
  readonly figure: string;
  readonly comparison: "<" | "<=" | ">" | ">=";
  /** The limit, in the metric's unit. */
  readonly limit: number;
}

export interface ThresholdResult extends Threshold {
  /** The threshold's result. It is `inconclusive` if the run has no such metric, or too few samples for it. */
  readonly verdict: "met" | "missed" | "inconclusive";
  /** The measured value. Null if the metric was not measured, or fell on a timed-out request, which has no latency. */
  readonly value: number | null;
  readonly unit: MetricUnit | null;
  /** The 95 % confidence interval of a slope. */
  readonly interval?: { readonly low: number; readonly high: number };
  readonly samples: number;
  /** Why `value` is null or inconclusive: "57 of 60 requests timed out", "too few samples (114 of 1,000)". */
  readonly reason?: string;
  /** Set on a miss that a slow host cannot explain: the measure is not timed, or its untimed part misses the limit. */
  readonly beyondTiming?: true;
  /** Why the result is undecided, excused or narrower than its name suggests. Those of its metric are not repeated. */
  readonly qualifiers?: readonly Qualifier[];
  /** These three repeat the qualifiers `only-in-stalls` and `cpu-limit` for scripts. */
  readonly onlyInStalls?: true;
  readonly cpuLimit?: number;
  readonly isCpuLimitHidden?: true;
}

/** The status that is displayed for each stored threshold verdict. */
export const THRESHOLD_STATUS: Readonly<Record<ThresholdResult["verdict"], Status>> = {
  met: "PASS",
  missed: "FAIL",
  inconclusive: "INCONCLUSIVE",
};
