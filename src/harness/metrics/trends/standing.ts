/** Where one metric of a suite run stands against its history: its baseline, and any open regression. */

import { standardName } from "../../model/metric.ts";
import type { Acceptance, BaselineThreshold, SuiteEntry, SuiteMetric, SuiteRun } from "../../model/suite-run.ts";
import { median } from "../../stats/median.ts";
import { holds } from "../thresholds.ts";
import { BASELINE_MIN, BaselineTracker, CONFIRMING_RUNS } from "./baseline.ts";
import { type MachineShare, machineShare } from "./host-noise.ts";
import { FLOORS, machineName } from "./trends.ts";

/** What of a suite run places its values in a series. */
export type SeriesNight = Pick<SuiteRun, "suite" | "startedAt" | "machine" | "runs" | "label" | "shard">;

/** One metric of one plan on one target. */
export interface Series {
  readonly plan: string;
  readonly target: string;
  readonly metric: string;
}

export interface SeriesPoint {
  readonly night: SeriesNight;
  readonly run: SuiteEntry;
  readonly figure: SuiteMetric;
}

export interface Regression {
  /** The last value before it, and its first. */
  readonly last: SeriesPoint;
  readonly first: SeriesPoint;
  /** The baseline and the present level, in the metric's unit. */
  readonly before: number;
  readonly after: number;
  /** How the host's probes changed at the same time; null where they did not. */
  readonly host: MachineShare | null;
}

export interface Standing {
  /** Of earlier suite runs, oldest first. */
  readonly baseline: readonly number[];
  /** Including the suite run's own value, if it has one. */
  readonly regression: Regression | null;
}

/** The host's probes are compared over so many suite runs on each side of a regression's start. */
const PROBED_RUNS = 10 * CONFIRMING_RUNS;

/**
 * The suite runs that `night` can be compared with, oldest first: earlier ones of the same suite on the same kind of
 * host. A shard counts only once it is merged.
 */
export function comparableNights(night: SeriesNight, history: readonly SuiteRun[]): readonly SeriesNight[] {
  return nightsByHost(night, history).get(machineName(night.machine)) ?? [];
}

/** For each kind of host, by its `machineName`, the suite runs before `night`, oldest first. */
export function nightsByHost(
  night: SeriesNight,
  history: readonly SuiteRun[],
): ReadonlyMap<string, readonly SeriesNight[]> {
  const earlier = history
    .filter((one) => one.suite === night.suite && one.startedAt < night.startedAt && (one.shard?.of ?? 1) === 1)
    .sort((a, b) => Date.parse(a.startedAt) - Date.parse(b.startedAt));
  const hosts = new Map<string, SeriesNight[]>();
  for (const one of earlier) {
    const name = machineName(one.machine);
    const same = hosts.get(name) ?? [];
    hosts.set(name, same);
    same.push(one);
  }
  return hosts;
}

/**
 * A regression that is still open on another kind of host, and that the host of `night` cannot see because it has no
 * baseline from before it. Null where there is none. `hosts` is from `nightsByHost`.
 */
export function inheritedRegression(
  series: Series,
  night: SeriesNight,
  hosts: ReadonlyMap<string, readonly SeriesNight[]>,
  accepted: readonly Acceptance[],
): Regression | null {
  const host = machineName(night.machine);
  const own = pointsOf(series, hosts.get(host) ?? []);
  for (const [name, earlier] of hosts) {
    if (name === host) continue;
    const { regression } = standingOf(series, { ...night, runs: [] }, earlier, accepted);
    if (regression === null) continue;
    const before = own.filter((one) => one.night.startedAt < regression.first.night.startedAt);
    if (before.length < BASELINE_MIN) return regression;
  }
  return null;
}

/** Replays the series over `earlier` (from `comparableNights`) and then `night`. */
export function standingOf(
  series: Series,
  night: SeriesNight,
  earlier: readonly SeriesNight[],
  accepted: readonly Acceptance[],
): Standing {
  // Results that were merged twice are one measurement.
  const points = [...new Map(pointsOf(series, earlier).map((one) => [one.night.startedAt, one])).values()];
  const [own] = pointsOf(series, [night]);
  const figure = (own ?? points[0])?.figure;
  if (figure === undefined) return { baseline: [], regression: null };
  const tracker = new BaselineTracker(figure.better);
  let restarts = accepted.filter((one) => covers(one, series)).map(({ since }) => Date.parse(since));
  const reach = ({ startedAt }: SeriesNight): void => {
    const later = restarts.filter((sinceMs) => sinceMs > Date.parse(startedAt));
    if (later.length < restarts.length) tracker.restart();
    restarts = later;
  };
  for (const point of points) {
    reach(point.night);
    tracker.add(flooredValue(point.figure));
  }
  reach(night);
  const { baseline } = tracker;
  if (own !== undefined) {
    points.push(own);
    tracker.add(flooredValue(own.figure));
  }
  if (tracker.regression === null) return { baseline, regression: null };
  const { since, before, after } = tracker.regression;
  const hosts = (from: number, to: number): SeriesNight["machine"][] =>
    points.slice(Math.max(0, from), to).map((one) => one.night.machine);
  const slower = figure.better === "lower" ? after / before : before / after;
  const host = machineShare(hosts(since - PROBED_RUNS, since), hosts(since, since + PROBED_RUNS), slower);
  const [last, first] = points.slice(since - 1) as [SeriesPoint, SeriesPoint];
  return { baseline, regression: { last, first, before, after, host } };
}

/** What a threshold that refers to the baseline came to, in the metric's unit. */
export interface BaselineResult {
  readonly baseline: number;
  readonly limit: number;
  readonly isMet: boolean;
}

/**
 * Null where there is no baseline. Earlier values that missed the threshold are left out of its baseline, so that it
 * keeps failing however long they last.
 */
export function judgeAgainstBaseline(
  { comparison, factor }: BaselineThreshold,
  figure: SuiteMetric,
  earlier: Standing["baseline"],
): BaselineResult | null {
  const met: number[] = [];
  for (const value of earlier)
    if (met.length === 0 || holds({ comparison, limit: median(met) * factor }, value)) met.push(value);
  if (met.length === 0) return null;
  const baseline = median(met);
  const limit = baseline * factor;
  return { baseline, limit, isMet: holds({ comparison, limit }, flooredValue(figure)) };
}

/** The metric in any of its spellings. */
export function figureNamed(figures: readonly SuiteMetric[], metric: string): SuiteMetric | undefined {
  return (
    figures.find(({ name }) => name === metric) ??
    figures.find(({ name }) => standardName(name) === standardName(metric))
  );
}

function pointsOf({ plan, target, metric }: Series, nights: readonly SeriesNight[]): SeriesPoint[] {
  return nights.flatMap((night) => {
    const run = night.runs.find((one) => one.plan === plan && one.target === target);
    const figure = figureNamed(run?.figures ?? [], metric);
    return run === undefined || figure === undefined ? [] : [{ night, run, figure }];
  });
}

function covers({ plan, target, metric }: Acceptance, series: Series): boolean {
  const isMetric = standardName(metric ?? series.metric) === standardName(series.metric);
  return isMetric && (plan ?? series.plan) === series.plan && (target ?? series.target) === series.target;
}

function flooredValue({ value, unit }: SuiteMetric): number {
  return Math.max(value, FLOORS[unit]);
}
