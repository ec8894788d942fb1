/** Compares one metric of a suite run with its history: finds its baseline and any unresolved regression. */

import { evidenceOf, type Status } from "../../model/outcome.ts";
import {
  type Acceptance,
  type BaselineThreshold,
  type PlanFingerprint,
  runSubject,
  type SuiteEntry,
  type SuiteMetric,
  type SuiteRun,
} from "../../model/suite-run.ts";
import { median } from "../../stats/median.ts";
import { type Method, methodKey } from "../method.ts";
import { meetsThreshold } from "../thresholds.ts";
import {
  BASELINE_MIN,
  BaselineTracker,
  baselineOf,
  CONFIRMING_RUNS,
  type MarkedValue,
  type Suspicion,
} from "./baseline.ts";
import { hostKind, withCpuLimits } from "./host-kinds.ts";
import { type HostChange, hostChange } from "./host-noise.ts";
import { changedKeys, planVersionsOf } from "./plan-versions.ts";
import { Renames } from "./renames.ts";
import { Successions, type TargetChange } from "./successions.ts";
import { acceptsMetric, comparableGroups, conditionsOf, trackedValue } from "./trends.ts";

/** The fields of a suite run that assign its values to a series, and its outcome once it has one. */
export type SeriesRun = Pick<
  SuiteRun,
  "suite" | "startedAt" | "machine" | "runs" | "label" | "shard" | "gate" | "outcome" | "commits"
>;

/** One metric of one plan on one target. */
export interface MetricSeries {
  readonly plan: string;
  readonly target: string;
  readonly metric: string;
}

/** The name of a series in tables and messages. A history finds the regressions that were reported by this name. */
export function seriesSubject(series: MetricSeries): string {
  return `${series.metric} of ${runSubject(series)}`;
}

/** One plan on one target in one suite run. */
interface SeriesEntry {
  readonly suiteRun: SeriesRun;
  readonly run: SuiteEntry;
  readonly version: PlanFingerprint;
}

export interface MetricPoint extends SeriesEntry {
  readonly measured: SuiteMetric;
}

export interface Regression {
  /** `last` is the last value before the regression, `first` the first regressed one. */
  readonly last: MetricPoint;
  readonly first: MetricPoint;
  /** The series' latest value, which is from an earlier suite run if this one has none. */
  readonly latest: MetricPoint;
  /** For a drift, the series' latest value; null for a step. */
  readonly driftedTo: MetricPoint | null;
  /** `before` is the baseline and `after` the current level, in the metric's unit. */
  readonly before: number;
  readonly after: number;
  /** Whether `before` includes values that may be distorted. */
  readonly isBeforeMarked: boolean;
  /** The worst value at which it counts as fixed. */
  readonly fixedAt: number;
  /** How the host's probes changed at the same time; null if they did not. */
  readonly host: HostChange | null;
  /** What separates this suite run from the series in which the regression is unresolved; null if it is its own. */
  readonly inheritedAcross: "host" | "plan" | "method" | null;
  /** If it is inherited, the present series' own baseline from before it, to which that is not back. Else null. */
  readonly ownBaseline: MarkedValue | null;
}

/** A plan that is not the one with which its metrics were last measured. */
interface PlanChange {
  /** The top-level keys that differ. Empty if they are not known. */
  readonly keys: readonly string[];
  /** The last suite run with the previous version. */
  readonly after: SeriesRun;
  /** If the edit was a revert, the last suite run with the present version; otherwise null. */
  readonly revertsTo: SeriesRun | null;
}

/** A method that is not the one with which a metric was last measured. */
interface MethodChange {
  readonly before: Method;
  readonly after: Method;
  /** Whether the history has earlier values of the present method. */
  readonly isRevert: boolean;
}

interface Standing {
  /** The values of earlier suite runs from which `baselineOf` makes the baseline, oldest first. */
  readonly baseline: readonly MarkedValue[];
  /** The suite run of the baseline's first value. */
  readonly baselineFrom: SeriesRun | null;
  /** The smallest step that the series can detect from now on, as a ratio. Null while it is too short for any. */
  readonly detectable: number | null;
  /** The unresolved regression, taking into account this suite run's value if it has one. */
  readonly regression: Regression | null;
  /** An unconfirmed change for the worse, which began with the value `first`. */
  readonly suspicion: (Suspicion & Pick<Regression, "first">) | null;
}

/** Number of suite runs on each side of a regression's start over which the host's probes are compared. */
const PROBED_RUNS = 10 * CONFIRMING_RUNS;

/** One metric of one entry of a suite run, against its history. */
export interface SeriesStanding extends Standing {
  readonly run: SuiteEntry;
  readonly series: MetricSeries;
  /** False if there is no regression only for lack of a value or of a baseline. */
  readonly isChecked: boolean;
  /** Null unless the plan was edited since the metric's last value. */
  readonly planChange: PlanChange | null;
  /** The entry's previous name. Null unless it was renamed in this suite run. */
  readonly renamedFrom: string | null;
  /** Null unless the target has taken the place of others of its kind. */
  readonly targetChange: TargetChange | null;
  /** Null unless the method changed since the metric's last value. */
  readonly methodChange: MethodChange | null;
}

/** The standing of every metric that `suiteRun` tracks. `history` holds every suite run of the reports directory. */
export function standingsOf(
  suiteRun: SeriesRun,
  history: readonly SuiteRun[],
  accepted: readonly Acceptance[],
): readonly SeriesStanding[] {
  const all = withCpuLimits([...earlierSuiteRuns(suiteRun, history), suiteRun]);
  const [earlier, current] = [all.slice(0, -1), all.at(-1) as SeriesRun];
  const successions = new Successions(all);
  const { renames } = successions;
  const versionOf = planVersionsOf(all, successions);
  const entriesOf = ({ plan, target }: SuiteEntry, suiteRuns: readonly SeriesRun[]): SeriesEntry[] => {
    const targets = successions.targetsOver(suiteRuns, { suite: current.suite, plan, target });
    return suiteRuns.flatMap((one, index) => {
      const run = one.runs.find((entry) => entry.target === targets[index] && renames.latestName(entry) === plan);
      return run === undefined ? [] : [{ suiteRun: one, run, version: versionOf(run) }];
    });
  };
  // Each run of a plan in the `search` list has different faults, so its metrics cannot be compared over time.
  const runs = current.runs.filter(({ part }) => part !== "search");
  return runs.flatMap((run) => {
    const earlierEntries = entriesOf(run, earlier);
    const currentEntries = entriesOf(run, [current]);
    const version = versionOf(run);
    const tracked = { suite: current.suite, plan: run.plan, target: run.target };
    const ofTarget = accepted.filter((one) => successions.isAcceptedBy(one, tracked));
    const targetChange = successions.changeAt(current, tracked);
    const renamedFrom = renames.renamedFrom(run);
    return [...run.figures.map(({ name }) => name), ...(run.unmeasured ?? [])].map((metric) => {
      const series = { plan: run.plan, target: run.target, metric };
      const points = pointsOf(earlierEntries, metric);
      const [point] = pointsOf(currentEntries, metric);
      const restartsMs = ofTarget.filter((one) => acceptsMetric(one, metric)).map(({ since }) => Date.parse(since));
      const measured: Method = (point ?? points.at(-1))?.measured ?? {};
      const conditions = { suiteRun: current, version, measured };
      const standing = standingAcross(points, point, conditions, restartsMs);
      const { baseline, regression } = standing;
      const methodChange = methodChangeOf(points, measured);
      const isChecked = regression !== null || (baseline.length >= BASELINE_MIN && !run.unmeasured?.includes(metric));
      const planChange = planChangeOf(points, version);
      return { ...standing, run, series, isChecked, methodChange, planChange, renamedFrom, targetChange };
    });
  });
}

/**
 * The unresolved regressions of the entries that the previous suite run had, and that `current` has under no name. An
 * entry that was renamed and edited at once is among them, because nothing tells it from one that was removed.
 */
export function abandonedRegressionsOf(
  current: SeriesRun,
  history: readonly SuiteRun[],
  accepted: readonly Acceptance[],
): readonly SeriesStanding[] {
  const earlier = earlierSuiteRuns(current, history);
  const previous = earlier.at(-1);
  if (previous === undefined) return [];
  const renames = new Renames([...earlier, current]);
  const names = new Set(current.runs.map(({ plan }) => plan));
  const gone = previous.runs.filter((run) => run.fingerprint !== undefined && !names.has(renames.latestName(run)));
  if (gone.length === 0) return [];
  return standingsOf(previous, history, accepted).filter(({ run, regression }) => regression && gone.includes(run));
}

function pointsOf(entries: readonly SeriesEntry[], metric: string): readonly MetricPoint[] {
  const points: MetricPoint[] = [];
  for (const { suiteRun, run, version } of entries) {
    const measured = run.figures.find(({ name }) => name === metric);
    if (measured !== undefined) points.push({ suiteRun, run, measured, version });
  }
  return points;
}

/** The runs of the same suite before `current`, oldest first. A shard counts only once it is merged. */
export function earlierSuiteRuns(current: SeriesRun, history: readonly SuiteRun[]): readonly SeriesRun[] {
  return history
    .filter((one) => one.suite === current.suite && one.startedAt < current.startedAt && (one.shard?.of ?? 1) === 1)
    .sort((a, b) => Date.parse(a.startedAt) - Date.parse(b.startedAt));
}

function planChangeOf(earlier: readonly MetricPoint[], version: PlanFingerprint): PlanChange | null {
  const last = earlier.at(-1);
  if (last === undefined || last.version.id === version.id) return null;
  const revertsTo = earlier.findLast((one) => one.version.id === version.id)?.suiteRun ?? null;
  return { keys: changedKeys(last.version, version), after: last.suiteRun, revertsTo };
}

function methodChangeOf(earlier: readonly MetricPoint[], after: Method): MethodChange | null {
  const before = earlier.at(-1)?.measured;
  if (before === undefined || methodKey(before) === methodKey(after)) return null;
  return { before, after, isRevert: earlier.some(({ measured }) => methodKey(measured) === methodKey(after)) };
}

/**
 * The standing in the series of the present conditions. That series inherits a regression that is unresolved on another
 * kind of host, or with another plan or method, unless it is back at its own baseline from before it. It inherits none
 * that went unreported, as under an earlier release, because no later value of that series could resolve it.
 */
function standingAcross(
  earlier: readonly MetricPoint[],
  point: MetricPoint | undefined,
  conditions: Pick<MetricPoint, "suiteRun" | "version"> & { readonly measured: Method },
  restartsMs: readonly number[],
): Standing {
  const { suiteRun: current, version } = conditions;
  const groups = comparableGroups(earlier);
  const own = groups.get(conditionsOf(conditions)) ?? [];
  const others = [...groups.values()].filter((group) => group !== own);
  const ownSoFar = point === undefined ? own : [...own, point];
  const open: Regression[] = [];
  const fixesMs: number[] = [];
  for (const points of others) {
    const { regression } = replay(points, undefined, current, restartsMs);
    if (regression === null || !points.slice(points.indexOf(regression.first)).some(reportsRegression)) continue;
    if (others.some((series) => series !== points && echoOf(regression, series, restartsMs)?.state === "fixed"))
      continue;
    const echo = echoOf(regression, ownSoFar, restartsMs);
    if (echo !== null) {
      if (echo.state === "open") open.push({ ...regression, ownBaseline: echo.baseline });
      continue;
    }
    const fix = fixOf(regression, ownSoFar);
    // The series began at the regressed level. With that as its baseline, a relapse would pass.
    if (fix !== null) fixesMs.push(Date.parse(fix.suiteRun.startedAt));
    else if (others.every((series) => fixOf(regression, series) === null)) open.push(regression);
  }
  const standing = replay(own, point, current, [...restartsMs, ...fixesMs]);
  const inherited = open.find(({ ownBaseline }) => ownBaseline !== null) ?? open[0];
  if (standing.regression !== null || inherited === undefined) return standing;
  const { first } = inherited;
  const onSameHost = first.version.id === version.id ? "method" : "plan";
  const inheritedAcross = hostKind(first.suiteRun.machine) === hostKind(current.machine) ? onSameHost : "host";
  const suspicion = inherited.ownBaseline === null ? standing.suspicion : null;
  return { ...standing, suspicion, regression: { ...inherited, inheritedAcross } };
}

/** What one series shows of a regression that another has confirmed. */
interface Echo {
  /** Its own baseline from before the regression. */
  readonly baseline: MarkedValue;
  /** `back` clears only this series. `fixed` means that it had the regression too, and has recovered for good. */
  readonly state: "open" | "back" | "fixed";
}

/** Null if `series` has no baseline from before the regression, which may have begun right after its `last` value. */
function echoOf(regression: Regression, series: readonly MetricPoint[], restartsMs: readonly number[]): Echo | null {
  const { last, first, latest, before, after } = regression;
  const { better } = first.measured;
  const points = distinct(series);
  const earlier = points.filter(({ suiteRun }) => suiteRun.startedAt <= last.suiteRun.startedAt);
  const tracker = trackerAt(last.suiteRun, earlier, better, restartsMs);
  const fixedAt = tracker.fixedAt(after / before);
  const baseline = baselineOf(tracker.baseline);
  if (fixedAt === null || baseline === null) return null;
  const isBack = ({ measured }: MetricPoint): boolean => reaches(flooredValue(measured), fixedAt, better);
  const later = points.filter(({ suiteRun }) => suiteRun.startedAt > first.suiteRun.startedAt);
  // The confirming series may never run again. If nothing resolved it here, every later outlier would fail the suite.
  const closedAt = later.findIndex(({ suiteRun }, start) => {
    const good = later.slice(start, start + CONFIRMING_RUNS).filter(isBack);
    return suiteRun.startedAt > latest.suiteRun.startedAt && good.length === CONFIRMING_RUNS;
  });
  if (closedAt >= 0) return { baseline, state: later.slice(0, closedAt).every(isBack) ? "back" : "fixed" };
  return { baseline, state: later.slice(-1).some(isBack) ? "back" : "open" };
}

function reaches(value: number, limit: number, better: SuiteMetric["better"]): boolean {
  return better === "lower" ? value <= limit : value >= limit;
}

/** Whether the suite run of a value reported a regression in its metric, as a failure or under a waiver. */
function reportsRegression({ suiteRun: { outcome }, run, measured }: MetricPoint): boolean {
  const subject = seriesSubject({ ...run, metric: measured.name });
  const evidence = outcome === undefined ? [] : evidenceOf(outcome);
  return evidence.some((one) => one.subject === subject && (one.waived?.kind ?? one.kind) === "regression");
}

/**
 * The first of the values with which a later series on the same kind of host shows a regression to be fixed, or null.
 * Reaching the old baseline is not enough, because another plan or method may do that with the regressed build. The
 * series must also improve on its own first values by as much as a fix takes.
 */
function fixOf({ latest, after, fixedAt }: Regression, series: readonly MetricPoint[]): MetricPoint | null {
  const { startedAt, machine } = latest.suiteRun;
  const later = distinct(series).filter(
    ({ suiteRun }) => suiteRun.startedAt > startedAt && hostKind(suiteRun.machine) === hostKind(machine),
  );
  const values = later.map(({ measured }) => flooredValue(measured));
  const { better } = latest.measured;
  for (let start = 1; start + CONFIRMING_RUNS <= values.length; start++) {
    const first = values.slice(0, Math.min(start, BASELINE_MIN));
    // Fewer values than a baseline may be outliers, so each of them must still show the regression.
    if (first.length < BASELINE_MIN && first.some((value) => reaches(value, fixedAt, better))) continue;
    const improvedAt = median(first) * (fixedAt / after);
    const confirming = values.slice(start, start + CONFIRMING_RUNS);
    if (confirming.every((value) => reaches(value, fixedAt, better) && reaches(value, improvedAt, better)))
      return later[start] as MetricPoint;
  }
  return null;
}

/** A shard result that was merged twice counts as one measurement. */
function distinct(points: readonly MetricPoint[]): MetricPoint[] {
  return [...new Map(points.map((one) => [one.suiteRun.startedAt, one])).values()];
}

/** Replays the `earlier` values and then `own`, that of `suiteRun`. The baseline restarts at each of `restartsMs`. */
function replay(
  earlier: readonly MetricPoint[],
  own: MetricPoint | undefined,
  suiteRun: SeriesRun,
  restartsMs: readonly number[],
): Standing {
  const points = distinct(earlier);
  const measured = (own ?? points[0])?.measured;
  if (measured === undefined)
    return { baseline: [], baselineFrom: null, detectable: null, regression: null, suspicion: null };
  const tracker = trackerAt(suiteRun, points, measured.better, restartsMs);
  const { baseline } = tracker;
  const baselineFrom = points[tracker.baselineStart]?.suiteRun ?? null;
  if (own !== undefined) {
    points.push(own);
    addTo(tracker, own);
  }
  const suspected = tracker.suspicion;
  const suspicion = suspected === null ? null : { ...suspected, first: points[suspected.since] as MetricPoint };
  const known = { baseline, baselineFrom, detectable: tracker.detectable, suspicion };
  if (tracker.regression === null) return { ...known, regression: null };
  const { since, before, isBeforeMarked, after, fixedAt, driftRuns } = tracker.regression;
  const hosts = (from: number, to: number): SeriesRun["machine"][] =>
    points.slice(Math.max(0, from), to).map((one) => one.suiteRun.machine);
  const slower = measured.better === "lower" ? after / before : before / after;
  // The two halves of a drift differ by half of its size.
  const [at, step] = driftRuns === null ? [since, slower] : [since + Math.floor(driftRuns / 2), Math.sqrt(slower)];
  const host = hostChange(hosts(at - PROBED_RUNS, at), hosts(at, at + PROBED_RUNS), step);
  const [last, first] = points.slice(since - 1) as [MetricPoint, MetricPoint];
  const latest = points.at(-1) as MetricPoint;
  const driftedTo = driftRuns === null ? null : latest;
  return {
    ...known,
    regression: {
      last,
      first,
      latest,
      driftedTo,
      before,
      isBeforeMarked,
      after,
      fixedAt,
      host,
      inheritedAcross: null,
      ownBaseline: null,
    },
  };
}

/** The tracker of a series as `suiteRun` finds it, after the values `points`. */
function trackerAt(
  suiteRun: SeriesRun,
  points: readonly MetricPoint[],
  better: SuiteMetric["better"],
  restartsMs: readonly number[],
): BaselineTracker {
  const tracker = new BaselineTracker(better);
  let restarts = restartsMs;
  const reach = ({ startedAt }: SeriesRun): void => {
    const later = restarts.filter((sinceMs) => sinceMs > Date.parse(startedAt));
    if (later.length < restarts.length) tracker.restart();
    restarts = later;
  };
  for (const point of points) {
    reach(point.suiteRun);
    addTo(tracker, point);
  }
  reach(suiteRun);
  return tracker;
}

function addTo(tracker: BaselineTracker, { measured }: MetricPoint): void {
  const { value, isMarked } = trackedValue(measured);
  tracker.add(value, isMarked);
}

/** The result of a threshold that refers to the baseline, in the metric's unit. */
interface BaselineResult {
  readonly baseline: MarkedValue;
  readonly limit: number;
  /** The number of earlier values that are left out of `baseline`, because they missed the threshold. */
  readonly misses: number;
  readonly status: Status;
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
  const met: MarkedValue[] = [];
  for (const one of earlier) {
    const soFar = baselineOf(met);
    if (soFar === null || meetsThreshold({ comparison, limit: soFar.value * factor }, one.value)) met.push(one);
  }
  const baseline = baselineOf(met);
  if (baseline === null) return null;
  const limit = baseline.value * factor;
  const status = meetsThreshold({ comparison, limit }, flooredValue(measured)) ? "PASS" : "FAIL";
  return { baseline, limit, misses: earlier.length - met.length, status };
}

function flooredValue(metric: SuiteMetric): number {
  return trackedValue(metric).value;
}
