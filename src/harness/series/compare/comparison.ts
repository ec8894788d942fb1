import type { BuildIdentity } from "../../model/build.ts";
import type { Metric } from "../../model/metric.ts";
import type { Outcome } from "../../model/outcome.ts";
import type { ThresholdResult } from "../../model/threshold.ts";

/**
 * The words of a comparison: two builds, A as it was and B as it is to be. All that is known of one stands in `Comparison`, which lies as
 * comparison.json in its folder.
 */

/** How much worse B may be than A in one figure. */
export interface Limit {
  /** As it was written: "put.steady.p99 +10%". */
  readonly text: string;
  /** `Figure.name`. */
  readonly figure: string;
  /** 0.1: a tenth more. Negative where less is worse. */
  readonly share: number;
  /** Left undecided, a required limit makes the comparison inconclusive; any other is a warning. */
  readonly required: boolean;
}

/** One build in one run: what it measured, by the figure's name. */
export type Measured = Readonly<Record<string, number>>;

/** Each build once, on a new cluster, both under the same load at the same time. */
export interface Pair {
  /** Who was launched, and asked, first where only one can be. */
  readonly first: "a" | "b";
  readonly seed: number;
  readonly a: Measured;
  readonly b: Measured;
}

export type Decision = "pass" | "fail" | "inconclusive";

/** What the pairs say of one figure. All but counts as shares of A: 0.1 is a tenth more. */
export interface Change {
  readonly figure: string;
  readonly unit: Metric["unit"];
  /** Medians of the runs. */
  readonly a: number;
  readonly b: number;
  /** Those in which both builds have the figure. */
  readonly pairs: number;
  readonly median: number;
  /** The true change lies above `low` and below `high`, but for the chance that each end may err with. Null: so few pairs cannot say. */
  readonly low: number | null;
  readonly high: number | null;
  /** Standard deviation of the pairs' changes: the noise of this machine. */
  readonly spread: number;
}

export interface JudgedChange extends Change {
  readonly limit: Limit;
  readonly decision: Decision;
  /** It fails because B was several times worse in every pair (`LARGE`), whatever the interval says. */
  readonly large: boolean;
  /** How many more pairs are likely to decide it; null where it is decided, or no number would. */
  readonly pairsNeeded: number | null;
}

/** Whether a build may be compared at all. */
export interface Promises {
  /** `broken`: a consistency violation. `unknown`: anything else but a pass, a crash included. */
  readonly verdict: "kept" | "broken" | "unknown";
  readonly headline: string;
  /** The folder of its safety run; null if that did not run. */
  readonly run: string | null;
  /** In what share of puts, one at a time, the machine's disks were flushed before the answer: 1 is a must. Null where the disk counts none. */
  readonly flushed: number | null;
}

export interface Build {
  /** As it was asked for: "ts=DIR". */
  readonly target: string;
  /** What it is: "etcd-ts 0.1.0 (f09421d)". */
  readonly label: string;
  readonly build: BuildIdentity;
  readonly promises: Promises;
  /** Operations a second, as many as it can. */
  readonly capacityPerSecond: number | null;
}

export interface Comparison {
  readonly version: 1;
  /** The folder's name. */
  readonly run: string;
  readonly command: string;
  readonly startedAt: string;
  readonly tookMs: number;
  readonly plan: string;
  readonly seed: number;
  readonly a: Build;
  readonly b: Build;
  /** From `--label`: the user's name for B. */
  readonly label?: string;
  /** The same for every run. */
  readonly ratePerSecond: number;
  /** After how many pairs it is looked what they say. */
  readonly looks: readonly number[];
  readonly pairs: readonly Pair[];
  /** Those with a limit. */
  readonly judged: readonly JudgedChange[];
  /** All others: they decide nothing. */
  readonly others: readonly Change[];
  /** Of B, by the median of its runs. */
  readonly thresholds: readonly ThresholdResult[];
  readonly outcome: Outcome;
  readonly headline: string;
  /** See model/exit.ts. */
  readonly exitCode: number;
  readonly interrupted: boolean;
}
