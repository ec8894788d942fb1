/**
 * The result of comparing a baseline A with a build under test B. `Comparison` is stored as comparison.json, so the
 * field names here are part of that format.
 */
import type { ProfileDifference } from "../../metrics/difference/profiles.ts";
import type { ServerDifference } from "../../metrics/difference/server.ts";
import type { BuildIdentity } from "../../model/build.ts";
import type { CostSettings } from "../../model/costs.ts";
import type { Metric } from "../../model/metric.ts";
import type { Outcome } from "../../model/outcome.ts";
import type { NetworkPath } from "../../model/proxies.ts";
import type { Qualifier } from "../../model/qualifiers.ts";
import type { ThresholdResult } from "../../model/threshold.ts";

/** How much worse B may be than A in one metric. */
export interface Limit {
  /** The limit as it was written, such as "put.steady.p99 +10%". */
  readonly text: string;
  /** The metric's name. */
  readonly figure: string;
  /** The allowed relative change: 0.1 means 10 % more. Negative for metrics where lower is worse. */
  readonly share: number;
  /**
   * Set for a limit such as "put.steady.p99 3x", which `share` repeats. It is decided by counting the pairs beyond it,
   * and takes no share of the error probability.
   */
  readonly factor?: number;
  /** An undecided limit makes the comparison inconclusive if it is required, and is only a warning otherwise. */
  readonly required: boolean;
}

/** The metrics of one run of one build, by name. */
export type Measured = Readonly<Record<string, number>>;

/** One run of each build, on new clusters and under the same load. */
export interface Pair {
  /** The build whose cluster and load were started first. */
  readonly first: "a" | "b";
  readonly seed: number;
  readonly a: Measured;
  readonly b: Measured;
  /** For costs: the measurement floor of each metric for which either build's value was rounded up to that floor. */
  readonly floors?: Measured;
  /** The qualifiers of each metric that has any in either run. Absent up to 0.5.0. */
  readonly qualifiers?: Readonly<Record<string, readonly Qualifier[]>>;
}

export type Decision = "pass" | "fail" | "inconclusive";

/** How one metric changed from A to B. Changes are relative to A: 0.1 means 10 % more. */
export interface Change {
  readonly figure: string;
  readonly unit: Metric["unit"];
  /** The median of each build's runs. For a cost, the values of the pair with the median ratio. */
  readonly a: number;
  readonly b: number;
  /** The number of pairs in which both builds have the metric. */
  readonly pairs: number;
  readonly median: number;
  /** The confidence interval of the change. An end is null if there are too few pairs to bound it. */
  readonly low: number | null;
  readonly high: number | null;
  /** The standard deviation of the pairs' log ratios, which measures the host's noise. */
  readonly spread: number;
}

export interface LimitResult extends Change {
  readonly limit: Limit;
  readonly decision: Decision;
  /** True if B was several times worse in every pair (`isLarge`), which fails the limit whatever the interval is. */
  readonly large: boolean;
  /** For a limit with a `factor`: the number of pairs in which B exceeded it. */
  readonly pairsBeyond?: number;
  /** An estimate of how many more pairs would decide the limit. Null if it is decided, or if there is no estimate. */
  readonly pairsNeeded: number | null;
}

/** The result of the sync probe. */
export interface SyncProbe {
  /** The share of sequential puts with a sync before their response. It must be 1. Null if it is unknown. */
  readonly flushed: number | null;
  /** Set if the share comes from the members' own counts of WAL syncs, and not from the disk's count of flushes. */
  readonly isOwnCount?: true;
}

/** The result of a build's safety checks, which it must pass before its performance is compared. */
export interface SafetyResult extends SyncProbe {
  /**
   * The result of the capacity and safety runs: `kept` is a pass, `broken` a consistency violation, and `unknown`
   * anything else, including a crash.
   */
  readonly verdict: "kept" | "broken" | "unknown";
  readonly headline: string;
  /** The folder of the build's safety run, or null if there was none. */
  readonly run: string | null;
}

export interface Build {
  /** The target as the user wrote it, such as "ts=DIR". */
  readonly target: string;
  /** The program and version, such as "etcd-ts 0.1.0 (f09421d)". */
  readonly label: string;
  readonly build: BuildIdentity;
  readonly promises: SafetyResult;
  /** The build's maximum throughput when it runs alone, in requests per second. */
  readonly capacityPerSecond: number | null;
}

/** What one more pair of runs, under the profiler, shows about a regression. */
export interface RegressionProfile {
  /** Null if the pair did not run, or measured nothing. */
  readonly server: ServerDifference | null;
  /** For costs, which have no `server`: where the CPU time of the failed case went. */
  readonly profile?: ProfileDifference;
  /** What is missing and why, and whatever went wrong in the pair. */
  readonly notes: readonly string[];
}

export interface Comparison {
  readonly version: 1;
  /** The name of the comparison's folder. */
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
  /** The plan's `costs`, if it has them. */
  readonly costs?: CostSettings;
  /** The fixed request rate of every measured run. 0 for costs. */
  readonly ratePerSecond: number;
  /** The names of the delays that applied to those runs. Absent if there were none. */
  readonly keptFaults?: readonly string[];
  /** What the traffic of those runs passed through. Absent up to release 0.4.0. */
  readonly path?: NetworkPath;
  /** The numbers of pairs after which the results are tested (the interim analyses). */
  readonly looks: readonly number[];
  /** The budget that the longest comparison would need on this host. Absent for costs, and without a pair. */
  readonly fullBudgetMs?: number;
  readonly pairs: readonly Pair[];
  /** The changes of metrics that have a limit. */
  readonly judged: readonly LimitResult[];
  /** The changes of all other metrics. They do not affect the outcome. */
  readonly others: readonly Change[];
  /** The thresholds on B, evaluated over all of its runs. */
  readonly thresholds: readonly ThresholdResult[];
  readonly outcome: Outcome;
  readonly headline: string;
  /** The exit code of `outcome`. */
  readonly exitCode: number;
  readonly interrupted: boolean;
  /** Present if B is surely worse. It does not affect the outcome. Its flame graph is only on the page. */
  readonly diagnosis?: RegressionProfile;
}
