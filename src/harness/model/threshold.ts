/** Pass/fail criteria on a run's metrics, and their results. */
import type { MetricUnit } from "./metric.ts";
import type { Status } from "./outcome.ts";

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
  /** Set on a miss that stalls explain: too few requests outside them missed a latency, or the run was throttled. */
  readonly onlyInStalls?: true;
  /** The host's CPU limit in cores, if its throttling explains a missed throughput. */
  readonly cpuLimit?: number;
  /** Set besides if faultline could not see the quota, so that `cpuLimit` is only what the run received. */
  readonly isCpuLimitHidden?: true;
  /** Set if `value` is within an upper limit, but the true value may be higher. */
  readonly isLowerBound?: true;
  /** Set if an outage is within an upper limit, but an idle gap between two requests is not. */
  readonly isSparse?: true;
  /** Set if some calls of the metric's application may not have been seen. */
  readonly isIncomplete?: true;
  /** Set besides if the reason is that the gateway could not read them, or was bypassed. */
  readonly hidesCalls?: true;
  /** Set if there is no value, or only a lower bound, because a member's /metrics could not be read. */
  readonly lacksMetrics?: true;
  /** Set if the metric names a phase, and so covers only its part before the first fault. `instead` covers more. */
  readonly partial?: { readonly coveredNs: number; readonly phaseNs: number; readonly instead: string };
}

/** The status that is displayed for each stored threshold verdict. */
export const THRESHOLD_STATUS: Readonly<Record<ThresholdResult["verdict"], Status>> = {
  met: "PASS",
  missed: "FAIL",
  inconclusive: "INCONCLUSIVE",
};
