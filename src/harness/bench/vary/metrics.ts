/** The metrics of `run --vary` and `run --repeat`: which ones to show, and what their values over several runs say. */
import { mean } from "../../../base/sum.ts";
import { knownMetrics, planMetrics } from "../../metrics/known.ts";
import { metricsOf } from "../../metrics/metrics.ts";
import { readThresholds, unknownMetricText, valueWithTimeouts } from "../../metrics/thresholds.ts";
import { type Metric, type MetricUnit, standardName, WHOLE_RUN } from "../../model/metric.ts";
import type { Plan } from "../../model/plan.ts";
import { PlanError } from "../../plan/error.ts";
import type { RunResult } from "../../run/options.ts";
import { meanMargin, welchPValue } from "../../stats/welch.ts";

/** The error probability of an interval, and of all differences in one metric together. */
const ALPHA = 0.05;
/** The interval of two values is 13 times as wide as their range, which says less than the values do. */
export const INTERVAL_RUNS_MIN = 3;
/** The least spread that is assumed between runs: 1 % of a positive metric, and the rounding error of a count. */
const DEVIATION_MIN = { relative: 0.01, share: 1e-4, count: 0.3 } as const;

export type Measured = Pick<Metric, "name" | "value" | "unit" | "better">;

/** One metric in the runs of one plan. */
export interface Estimate {
  readonly values: readonly number[];
  /** Geometric, unless the metric is a share or a count, or has a zero. Null without values. */
  readonly mean: number | null;
  /** The 95 % confidence interval of `mean`. Null with fewer than `INTERVAL_RUNS_MIN` values. */
  readonly interval: readonly [low: number, high: number] | null;
  /** The indexes of the other estimates from which this one differs by more than noise. */
  readonly differsFrom: readonly number[];
}

export interface MetricSummary extends Pick<Metric, "name" | "unit" | "better"> {
  /** One for each plan. */
  readonly estimates: readonly Estimate[];
}

/**
 * The standard names of the metrics to show: those of the thresholds, and `given` or else the main ones. Throws
 * `PlanError` if none of the plans has one of `given`.
 */
export function chooseMetrics(plans: readonly Plan[], given: readonly string[] = []): readonly string[] {
  const gated = plans.flatMap((plan) => readThresholds(plan).thresholds.map(({ figure }) => standardName(figure)));
  const known = new Map(plans.flatMap((plan) => [...knownMetrics(plan)]));
  const unknown = given.find((name) => !known.has(standardName(name)) && !gated.includes(standardName(name)));
  if (unknown !== undefined) throw new PlanError(`--metric: ${unknownMetricText(unknown, known)}`);
  return [...new Set([...gated, ...(given.length > 0 ? given.map(standardName) : plans.flatMap(mainMetrics))])];
}

/** The cost of the first open loop, the throughput of the first closed one, and the outage that faults cause. */
function mainMetrics(plan: Plan): readonly string[] {
  const known = planMetrics(plan);
  const intervals = [...known.keys()].flatMap((name) => /^request\.(.+)\.errors$/.exec(name)?.[1] ?? []);
  const first = (isOpen: boolean, measures: readonly string[]): readonly string[] => {
    const where = intervals.find((one) => one !== WHOLE_RUN && known.has(`request.${one}.outage`) === isOpen);
    return measures.map((measure) => `request.${where}.${measure}`);
  };
  const whole = plan.faults.length > 0 ? ["errors", "outage"] : ["errors"];
  return [
    ...first(true, ["p50", "p99", "cpu"]),
    ...first(false, ["throughput"]),
    ...whole.map((measure) => `request.${WHOLE_RUN}.${measure}`),
  ].filter((name) => known.has(name));
}

/**
 * A run's values of these metrics; none if it was cut short. A timeout counts as a request that took the deadline, or a
 * setting that makes the slow requests fail would look fast.
 */
export function measure({ samples, verdict }: RunResult, plan: Plan, names: readonly string[]): readonly Measured[] {
  if (verdict.interrupted) return [];
  return metricsOf(samples, verdict)
    .filter(({ name }) => names.includes(name))
    .map(({ name, value, unit, better }) => {
      return { name, value: valueWithTimeouts({ name, value }, samples, plan.clients.deadlineMs * 1e6), unit, better };
    });
}

/**
 * Summarizes each metric that any run has measured. `groups` has the runs of each plan. All pairs of plans are compared
 * with Welch's test and Bonferroni's correction.
 */
export function summarize(
  names: readonly string[],
  groups: readonly (readonly (readonly Measured[])[])[],
): readonly MetricSummary[] {
  return names.flatMap((name) => {
    const own = groups.map((runs) => runs.flat().filter((metric) => metric.name === name));
    const [first] = own.flat();
    if (first === undefined) return [];
    const { unit, better } = first;
    const samples = own.map((metrics) => metrics.map(({ value }) => value));
    return { name, unit, better, estimates: estimatesOf(samples, unit) };
  });
}

/** Whether differences in this unit are given as ratios. Shares and counts are often zero. */
export function isRelative(unit: MetricUnit): boolean {
  return unit === "ns" || unit === "per-second" || unit === "bytes";
}

function estimatesOf(samples: readonly (readonly number[])[], unit: MetricUnit): readonly Estimate[] {
  // A host's noise multiplies times and rates, so their logarithms are closer to normal.
  const isLogged = isRelative(unit) && samples.flat().every((value) => value > 0);
  const scaled = isLogged ? samples.map((values) => values.map(Math.log)) : samples;
  const unscale = (value: number): number =>
    isLogged ? Math.exp(value) : Math.min(Math.max(0, value), unit === "share" ? 1 : Infinity);
  const deviationMin = isRelative(unit)
    ? DEVIATION_MIN.relative * (isLogged ? 1 : mean(samples.flat()) || 1)
    : DEVIATION_MIN[unit === "share" ? "share" : "count"];
  const compared = scaled.filter((values) => values.length > 1).length;
  const alpha = ALPHA / ((compared * (compared - 1)) / 2);
  return scaled.map((own, index) => {
    const [centre, margin] = [mean(own), own.length < INTERVAL_RUNS_MIN ? null : meanMargin(own, ALPHA)];
    const differs = (other: readonly number[]): boolean =>
      own.length > 1 && other.length > 1 && welchPValue(own, other, deviationMin) < alpha;
    return {
      values: samples[index] as readonly number[],
      mean: own.length === 0 ? null : unscale(centre),
      interval: margin === null ? null : [unscale(centre - margin), unscale(centre + margin)],
      differsFrom: scaled.flatMap((other, i) => (i !== index && differs(other) ? [i] : [])),
    };
  });
}
