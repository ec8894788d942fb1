/** Compares one metric of a suite run with its history: finds its baseline and any open regression. */

import { standardName } from "../../model/metric.ts";
import type { Acceptance, BaselineThreshold, SuiteEntry, SuiteMetric, SuiteRun } from "../../model/suite-run.ts";
import { median } from "../../stats/median.ts";
import { meetsThreshold } from "../thresholds.ts";
import { BASELINE_MIN, BaselineTracker, CONFIRMING_RUNS } from "./baseline.ts";
import { type HostChange, hostChange } from "./host-noise.ts";
import { FLOORS, hostKind } from "./trends.ts";

/** The fields of a suite run that assign its values to a series. */
export type SeriesRun = Pick<SuiteRun, "suite" | "startedAt" | "machine" | "runs" | "label" | "shard">;

/** One metric of one plan on one target. */
export interface Series {
  readonly plan: string;
  readonly target: string;
  readonly metric: string;
}

export interface SeriesPoint {
  readonly suiteRun: SeriesRun;
  readonly run: SuiteEntry;
  readonly measured: SuiteMetric;
}

export interface Regression {
  /** `last` is the last value before the regression, `first` the first regressed one. */
  readonly last: SeriesPoint;
  readonly first: SeriesPoint;
  /** `before` is the baseline and `after` the current level, in the metric's unit. */
  readonly before: number;
  readonly after: number;
  /** How the host's probes changed at the same time; null if they did not. */
  readonly host: HostChange | null;
}

export interface Standing {
  /** The baseline's values from earlier suite runs, oldest first. */
  readonly baseline: readonly number[];
  /** The open regression, taking into account this suite run's value if it has one. */
  readonly regression: Regression | null;
}

/** Number of suite runs on each side of a regression's start over which the host's probes are compared. */
const PROBED_RUNS = 10 * CONFIRMING_RUNS;

/** One metric of one entry of a suite run, against its history. */
export interface SeriesStanding extends Standing {
  readonly run: SuiteEntry;
  readonly series: Series;
  /** False if there is no regression only for lack of a value or of a baseline. */
  readonly isChecked: boolean;
}

/** The standing of every metric that `current` tracks. `history` holds every suite run of the reports directory. */
export function standingsOf(
  current: SeriesRun,
  history: readonly SuiteRun[],
  accepted: readonly Acceptance[],
): readonly SeriesStanding[] {
  const [earlier, hosts] = [comparableSuiteRuns(current, history), suiteRunsByHost(current, history)];
  // Each run of a plan in the `search` list has different faults, so its metrics cannot be compared over time.
  const runs = current.runs.filter(({ part }) => part !== "search");
  return runs.flatMap((run) =>
    [...run.figures.map(({ name }) => name), ...(run.unmeasured ?? [])].map((metric) => {
      const series = { plan: run.plan, target: run.target, metric };
      const { baseline, regression: own } = standingOf(series, current, earlier, accepted);
      const regression = own ?? inheritedRegression(series, current, hosts, accepted);
      const isChecked = regression !== null || (baseline.length >= BASELINE_MIN && !run.unmeasured?.includes(metric));
      return { run, series, baseline, regression, isChecked };
    }),
  );
}

/**
 * The suite runs that `suiteRun` can be compared with, oldest first: earlier ones of the same suite on the same kind of
 * host. A shard counts only once it is merged.
 */
export function comparableSuiteRuns(suiteRun: SeriesRun, history: readonly SuiteRun[]): readonly SeriesRun[] {
  return suiteRunsByHost(suiteRun, history).get(hostKind(suiteRun.machine)) ?? [];
}

/** The suite runs before `suiteRun`, oldest first, grouped by `hostKind`. */
export function suiteRunsByHost(
  suiteRun: SeriesRun,
  history: readonly SuiteRun[],
): ReadonlyMap<string, readonly SeriesRun[]> {
  const earlier = history
    .filter((one) => one.suite === suiteRun.suite && one.startedAt < suiteRun.startedAt && (one.shard?.of ?? 1) === 1)
    .sort((a, b) => Date.parse(a.startedAt) - Date.parse(b.startedAt));
  const hosts = new Map<string, SeriesRun[]>();
  for (const one of earlier) {
    const name = hostKind(one.machine);
    const same = hosts.get(name) ?? [];
    hosts.set(name, same);
    same.push(one);
  }
  return hosts;
}

/**
 * A regression that is still open on another kind of host, and that this host cannot detect because it has no baseline
 * from before it. Returns null if there is none. `hosts` comes from `suiteRunsByHost`.
 */
export function inheritedRegression(
  series: Series,
  suiteRun: SeriesRun,
  hosts: ReadonlyMap<string, readonly SeriesRun[]>,
  accepted: readonly Acceptance[],
): Regression | null {
  const host = hostKind(suiteRun.machine);
  const own = pointsOf(series, hosts.get(host) ?? []);
  for (const [name, earlier] of hosts) {
    if (name === host) continue;
    const { regression } = standingOf(series, { ...suiteRun, runs: [] }, earlier, accepted);
    if (regression === null) continue;
    const before = own.filter((one) => one.suiteRun.startedAt < regression.first.suiteRun.startedAt);
    if (before.length < BASELINE_MIN) return regression;
  }
  return null;
}

/** Replays the series over `earlier` (from `comparableSuiteRuns`) and then `suiteRun`. */
export function standingOf(
  series: Series,
  suiteRun: SeriesRun,
  earlier: readonly SeriesRun[],
  accepted: readonly Acceptance[],
): Standing {
  // A shard result that was merged twice counts as one measurement.
  const points = [...new Map(pointsOf(series, earlier).map((one) => [one.suiteRun.startedAt, one])).values()];
  const [own] = pointsOf(series, [suiteRun]);
  const measured = (own ?? points[0])?.measured;
  if (measured === undefined) return { baseline: [], regression: null };
  const tracker = new BaselineTracker(measured.better);
  let restarts = accepted.filter((one) => covers(one, series)).map(({ since }) => Date.parse(since));
  const reach = ({ startedAt }: SeriesRun): void => {
    const later = restarts.filter((sinceMs) => sinceMs > Date.parse(startedAt));
    if (later.length < restarts.length) tracker.restart();
    restarts = later;
  };
  for (const point of points) {
    reach(point.suiteRun);
    tracker.add(flooredValue(point.measured));
  }
  reach(suiteRun);
  const { baseline } = tracker;
  if (own !== undefined) {
    points.push(own);
    tracker.add(flooredValue(own.measured));
  }
  if (tracker.regression === null) return { baseline, regression: null };
  const { since, before, after } = tracker.regression;
  const hosts = (from: number, to: number): SeriesRun["machine"][] =>
    points.slice(Math.max(0, from), to).map((one) => one.suiteRun.machine);
  const slower = measured.better === "lower" ? after / before : before / after;
  const host = hostChange(hosts(since - PROBED_RUNS, since), hosts(since, since + PROBED_RUNS), slower);
  const [last, first] = points.slice(since - 1) as [SeriesPoint, SeriesPoint];
  return { baseline, regression: { last, first, before, after, host } };
}

/** The result of a threshold that refers to the baseline, in the metric's unit. */
export interface BaselineResult {
  readonly baseline: number;
  readonly limit: number;
  readonly isMet: boolean;
}

/**
 * Returns null if there is no baseline. Earlier values that failed the threshold are left out of its baseline, so that
 * it keeps failing however long a regression lasts.
 */
export function evaluateAgainstBaseline(
  { comparison, factor }: BaselineThreshold,
  measured: SuiteMetric,
  earlier: Standing["baseline"],
): BaselineResult | null {
  const met: number[] = [];
  for (const value of earlier)
    if (met.length === 0 || meetsThreshold({ comparison, limit: median(met) * factor }, value)) met.push(value);
  if (met.length === 0) return null;
  const baseline = median(met);
  const limit = baseline * factor;
  return { baseline, limit, isMet: meetsThreshold({ comparison, limit }, flooredValue(measured)) };
}

/** Finds a metric by name, in its standard or older spelling. */
export function findMetric(metrics: readonly SuiteMetric[], wanted: string): SuiteMetric | undefined {
  return (
    metrics.find(({ name }) => name === wanted) ??
    metrics.find(({ name }) => standardName(name) === standardName(wanted))
  );
}

function pointsOf({ plan, target, metric }: Series, suiteRuns: readonly SeriesRun[]): SeriesPoint[] {
  return suiteRuns.flatMap((suiteRun) => {
    const run = suiteRun.runs.find((one) => one.plan === plan && one.target === target);
    const measured = findMetric(run?.figures ?? [], metric);
    return run === undefined || measured === undefined ? [] : [{ suiteRun, run, measured }];
  });
}

function covers({ plan, target, metric }: Acceptance, series: Series): boolean {
  const isMetric = standardName(metric ?? series.metric) === standardName(series.metric);
  return isMetric && (plan ?? series.plan) === series.plan && (target ?? series.target) === series.target;
}

function flooredValue({ value, unit }: SuiteMetric): number {
  return Math.max(value, FLOORS[unit]);
}
