import type { FigureUnit } from "./metric.ts";
import type { Status } from "./outcome.ts";

/** What a release must reach, `put.steady.p99 < 50ms`. */
export interface Threshold {
  /** As it was written. */
  readonly text: string;
  /** `Figure.name`, spelled as in `text`. */
  readonly figure: string;
  readonly comparison: "<" | "<=" | ">" | ">=";
  /** In the figure's unit. */
  readonly limit: number;
}

export interface ThresholdResult extends Threshold {
  /** `inconclusive`: the run has no such metric, or too few samples for it. */
  readonly verdict: "met" | "missed" | "inconclusive";
  /** Null when the metric was not measured, or is a timeout, which has no latency. */
  readonly value: number | null;
  readonly unit: FigureUnit | null;
  readonly samples: number;
  /** Why `value` is null or decides nothing: "57 of 60 requests timed out", "too few samples (114 of 1,000)". */
  readonly reason?: string;
}

/** How a threshold's verdict is shown to people. */
export const THRESHOLD_STATUS: Readonly<Record<ThresholdResult["verdict"], Status>> = {
  met: "PASS",
  missed: "FAIL",
  inconclusive: "INCONCLUSIVE",
};
