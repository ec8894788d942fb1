/** The metrics of `run --vary` and `run --repeat`: which ones to show, and what their values over several runs say. */
import { mean, sum } from "../../../base/sum.ts";
import { knownBeside, knownMetrics, planMetrics } from "../../metrics/known.ts";
import { measureOf } from "../../metrics/measures.ts";
import { metricsOf, withTimeouts } from "../../metrics/metrics.ts";
import { readThresholds, unknownMetricText } from "../../metrics/thresholds.ts";
import { type Metric, type MetricUnit, OPEN_LOOP, standardName, WHOLE_RUN } from "../../model/metric.ts";
import {
  comparedKinds,
  OPERATION_CLASSES,
  OPERATIONS,
  type OperationClass,
  readClass,
} from "../../model/operations.ts";
import type { Plan } from "../../model/plan.ts";
import { metricFields } from "../../model/qualifier-fields.ts";
import { type Qualifier, requalified } from "../../model/qualifiers.ts";
import { PlanError } from "../../plan/error.ts";
import type { RunResult } from "../../run/options.ts";
import { meanMargin, welchPValue } from "../../stats/welch.ts";

/** The error probability of an interval, and of all differences in all metrics together. */
const ALPHA = 0.05;
/** The interval of two values is 13 times as wide as their range, which says less than the values do. */
export const INTERVAL_RUNS_MIN = 3;
/** The least spread that is assumed between runs: 1 % of a positive metric, and the rounding error of a count. */
const DEVIATION_MIN = { relative: 0.01, share: 1e-4, count: 0.3 } as const;

export type Measured = Pick<Metric, "name" | "value" | "unit" | "better" | "caveat" | "qualifiers">;

/** One metric in the runs of one plan. */
export interface Estimate {
  readonly values: readonly number[];
  /** Geometric, unless the metric is a share, a count or a slope, or has a zero. Null without values. */
  readonly mean: number | null;
  /** The 95 % confidence interval of `mean`. Null with fewer than `INTERVAL_RUNS_MIN` values. */
  readonly interval: readonly [low: number, high: number] | null;
  /** The indexes of the other estimates from which this one differs by more than noise. */
  readonly differsFrom: readonly number[];
  /** The distinct qualifiers of the values. Absent if there are none. */
  readonly qualifiers?: readonly Qualifier[];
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
  const gated = plans.flatMap((plan) => readThresholds(plan).thresholds.map(({ figure }) => figure));
  const known = new Map(plans.flatMap((plan) => [...knownMetrics(plan)]));
  const unknown = given.find(
    (name) => !knownBeside(name, known).has(standardName(name)) && !gated.includes(standardName(name)),
  );
  if (unknown !== undefined) throw new PlanError(`--metric: ${unknownMetricText(unknown, known)}`);
  return [...new Set([...gated, ...(given.length > 0 ? given.map(standardName) : plans.flatMap(mainMetrics))])];
}

/**
 * The cost of the first open loop, the throughput of the first closed one, and the outage that faults cause. A later
 * open loop adds the classes that it is the first to send, since a setting may affect only those.
 */
function mainMetrics(plan: Plan): readonly string[] {
  const known = planMetrics(plan);
  const intervals = [...known.keys()].flatMap((name) => /^request\.(.+)\.errors$/.exec(name)?.[1] ?? []);
  const first = (isOpen: boolean): string | undefined =>
    intervals.find((where) => where !== WHOLE_RUN && known.has(`request.${where}.outage`) === isOpen);
  const sentIn = (where: string | undefined): readonly OperationClass[] =>
    OPERATION_CLASSES.filter((name) => known.has(`${name}.${where}.outage`));
  const ofNewClasses = (where: string, index: number): readonly string[] => {
    const earlier = intervals.slice(0, index).flatMap(sentIn);
    const added = sentIn(where).filter((name) => !earlier.includes(name));
    if (earlier.length === 0 || added.length === 0) return [];
    return [...mainClasses(plan, added).map((what) => `${what}.${where}.p50`), `request.${where}.cpu`];
  };
  const ofMainClasses = (where: string | undefined, measures: readonly string[]): readonly string[] => {
    const sent = sentIn(where);
    const subjects = sent.length === 1 ? ["request"] : mainClasses(plan, sent);
    return subjects.flatMap((what) => measures.map((measure) => `${what}.${where}.${measure}`));
  };
  const openErrors = `request.${OPEN_LOOP}.errors`;
  return [
    ...ofMainClasses(first(true), ["p50", "p99"]),
    ...["list", "keepalive", "handover"].map((what) => `${what}.${first(true)}.p50`),
    `request.${first(true)}.cpu`,
    `request.${first(false)}.throughput`,
    // A closed loop dilutes the whole run's error rate, so the faster setting would seem to have fewer errors.
    first(false) !== undefined && known.has(openErrors) ? openErrors : `request.${WHOLE_RUN}.errors`,
    ...(plan.faults.length > 0 ? ofMainClasses(WHOLE_RUN, ["outage"]) : []),
    ...intervals.flatMap(ofNewClasses),
  ].filter((name) => known.has(name));
}

/**
 * The heaviest write, and the heaviest read of each mode, with ranges apart if some are serializable. Pooled, reads
 * that go on would hide writes that stop.
 */
function mainClasses({ phases }: Plan, sent: readonly OperationClass[]): readonly OperationClass[] {
  const open = phases.filter(({ measured, loop }) => measured && loop.kind === "open");
  const weightOf = (name: OperationClass): number => sum(open.map(({ mix }) => mix[name] ?? 0));
  const compared = comparedKinds(sent);
  const kinds = Map.groupBy(sent, (name) => {
    const { request, read } = OPERATIONS[name];
    if (request !== "get") return "write";
    return read !== null && compared.includes(read) ? name : readClass("get", "linearizable");
  });
  return [...kinds.values()].map((names) => names.reduce((a, b) => (weightOf(b) > weightOf(a) ? b : a)));
}

/**
 * A run's values of these metrics; none if it was cut short. A timeout counts as a request that took the deadline, or a
 * setting that makes the slow requests fail would look fast.
 */
export function measure({ samples, verdict }: RunResult, plan: Plan, names: readonly string[]): readonly Measured[] {
  if (verdict.interrupted) return [];
  return withTimeouts(metricsOf(samples, verdict), samples, plan)
    .filter(({ name }) => names.includes(name))
    .map(({ name, value, unit, better, qualifiers }) => ({ name, value, unit, better, ...metricFields(qualifiers) }));
}

/**
 * Summarizes each metric that any run has measured. `groups` has the runs of each plan. All pairs of plans are compared
 * with Welch's test. Bonferroni's correction covers the pairs and the metrics, since any of them can name a winner.
 */
export function summarize(
  names: readonly string[],
  groups: readonly (readonly (readonly Measured[])[])[],
): readonly MetricSummary[] {
  const measured = names.filter((name) => groups.flat(2).some((metric) => metric.name === name));
  return measured.map((name) => {
    const own = groups.map((runs) => runs.flat().filter((metric) => metric.name === name));
    const { unit, better } = own.flat()[0] as Measured;
    const samples = own.map((metrics) => metrics.map(({ value }) => value));
    const estimates = estimatesOf(samples, { name, unit }, ALPHA / measured.length).map((estimate, i) => {
      const ofValues = own[i]?.map(({ qualifiers = [] }) => qualifiers) ?? [];
      return requalified(estimate, ofValues.flat());
    });
    return { name, unit, better, estimates };
  });
}

/** Whether differences in this unit are given as ratios. Shares and counts are often zero. */
export function isRelative(unit: MetricUnit): boolean {
  return unit === "ns" || unit === "per-second" || unit === "bytes";
}

/** The values that a metric can have. A slope may be negative, and only a share of a whole ends at 100 %. */
function rangeOf({ name, unit }: Pick<Metric, "name" | "unit">): readonly [min: number, max: number] {
  const aggregation = measureOf(name)?.aggregation;
  if (aggregation === "slope") return [-Infinity, Infinity];
  return [0, unit === "share" && aggregation === "ratio" ? 1 : Infinity];
}

function estimatesOf(
  samples: readonly (readonly number[])[],
  metric: Pick<Metric, "name" | "unit">,
  alphaOfMetric: number,
): readonly Estimate[] {
  const { unit } = metric;
  const [min, max] = rangeOf(metric);
  // A host's noise multiplies times and rates, so their logarithms are closer to normal.
  const isLogged = isRelative(unit) && samples.flat().every((value) => value > 0);
  const scaled = isLogged ? samples.map((values) => values.map(Math.log)) : samples;
  const unscale = (value: number): number => (isLogged ? Math.exp(value) : Math.min(Math.max(min, value), max));
  const deviationMin = isRelative(unit)
    ? DEVIATION_MIN.relative * (isLogged ? 1 : mean(samples.flat()) || 1)
    : DEVIATION_MIN[unit === "share" ? "share" : "count"];
  const compared = scaled.filter((values) => values.length > 1).length;
  const alpha = alphaOfMetric / ((compared * (compared - 1)) / 2);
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
