/** Builds the dashboard's time series from the suite history, with the change points that the verdict confirms. */

import { type MetricUnit, standardName } from "../../model/metric.ts";
import {
  type Acceptance,
  type PlanFingerprint,
  type SuiteEntry,
  type SuiteHost,
  type SuiteMetric,
  type SuiteRun,
  testedBuild,
} from "../../model/suite-run.ts";
import { measureOf } from "../measures.ts";
import { type Method, methodKey } from "../method.ts";
import type { MarkedValue } from "./baseline.ts";
import { hostKind, withCpuLimits } from "./host-kinds.ts";
import { type HostChange, hostChange } from "./host-noise.ts";
import { type LevelChange, levelChanges } from "./level-changes.ts";
import { planVersionsOf } from "./plan-versions.ts";
import { Successions } from "./successions.ts";

/** One metric of one plan across the runs of a suite, with a line for each target. */
export interface Trend {
  readonly suite: string;
  /** The latest name, if the entry was renamed. */
  readonly plan: string;
  readonly metric: Pick<SuiteMetric, "name" | "unit" | "better">;
  readonly lines: readonly TrendLine[];
}

export interface TrendLine {
  /** The latest one, if paths or checkouts have replaced each other. */
  readonly target: string;
  /** The metric's values on this target, oldest first. */
  readonly points: readonly TrendPoint[];
  /** The values of runs in which the host stalled. They count for nothing, and a line may have only these. */
  readonly stalled: readonly TrendPoint[];
  readonly steps: readonly TrendChange[];
  /** What the latest suite run was compared with, and the suite run from which that holds. */
  readonly baseline?: MarkedValue & { readonly suiteRun: Pick<SuiteRun, "startedAt"> };
}

export interface TrendPoint {
  readonly suiteRun: SuiteRun;
  readonly run: SuiteEntry;
  readonly value: number;
  readonly measured: SuiteMetric;
  readonly version: PlanFingerprint;
}

/** A change point of a metric, at or near the two suite runs `last` and `first`. */
export interface TrendChange extends Pick<LevelChange, "before" | "isBeforeMarked" | "after"> {
  /** Only `withOpenRegression` sets "open", so that the charts and the verdict agree on what is unresolved. */
  readonly state: LevelChange["state"] | "open";
  readonly last: TrendPoint;
  readonly first: TrendPoint;
  readonly versions: VersionChange | null;
  /** How the host's probes changed at the same time; null if they did not. */
  readonly host: HostChange | null;
}

interface VersionChange {
  readonly before: string;
  readonly after: string;
}

/**
 * Smaller values are raised to these floors: zero has no logarithm, and doubling a negligible value is not a
 * regression.
 */
export const FLOORS: Readonly<Record<MetricUnit, number>> = {
  ns: 1_000,
  share: 0.001,
  "per-second": 0.1,
  bytes: 1024,
  count: 0.5,
  "bytes-per-hour": 1e6,
  "count-per-hour": 1,
  "ns-per-hour": 100_000,
};

/** The floor of a metric, in its unit. */
export function floorOf({ name, unit }: Pick<SuiteMetric, "name" | "unit">): number {
  return measureOf(name)?.floor ?? FLOORS[unit];
}

/** A value as a baseline takes it: raised to its floor, and marked if anything qualifies it. */
export function trackedValue(metric: SuiteMetric): MarkedValue {
  return { value: Math.max(metric.value, floorOf(metric)), isMarked: (metric.qualifiers ?? []).length > 0 };
}

/** Number of suite runs by which a detected change point may be off. */
const NEARBY_RUNS = 3;

/** The trend of every metric of every plan, in order of first appearance. `suiteRuns` must be oldest first. */
export function trendsOf(suiteRuns: readonly SuiteRun[]): readonly Trend[] {
  const trends = new Map<string, Omit<Trend, "lines"> & { readonly lines: Map<string, TrendPoint[]> }>();
  const successions = new Successions(suiteRuns);
  const versionOf = planVersionsOf(suiteRuns, successions);
  for (const suiteRun of withCpuLimits(suiteRuns))
    for (const run of suiteRun.runs) {
      const plan = successions.renames.latestName(run);
      const target = successions.latestTarget(suiteRun.suite, run);
      for (const measured of [...run.figures, ...(run.stalledFigures ?? [])]) {
        const { name, unit, better, value } = measured;
        const key = JSON.stringify([suiteRun.suite, name, plan]);
        const trend = trends.get(key) ?? {
          suite: suiteRun.suite,
          plan,
          metric: { name, unit, better },
          lines: new Map<string, TrendPoint[]>(),
        };
        trends.set(key, trend);
        const points = trend.lines.get(target) ?? [];
        trend.lines.set(target, points);
        points.push({ suiteRun, run, value, measured, version: versionOf(run) });
      }
    }
  const latestRuns = new Map(suiteRuns.map((suiteRun) => [suiteRun.suite, suiteRun]));
  return [...trends.values()].map((trend) => {
    const { suite, plan, metric } = trend;
    const latest = latestRuns.get(suite) as SuiteRun;
    const accepted = (latest.gate?.accepted ?? []).filter((one) => acceptsMetric(one, metric.name));
    const lines = [...trend.lines].map(([target, all]) => {
      const points = all.filter(({ run, measured }) => run.figures.includes(measured));
      const stalled = all.filter(({ run, measured }) => run.stalledFigures?.includes(measured));
      const restartsMs = accepted
        .filter((one) => successions.isAcceptedBy(one, { suite, plan, target }))
        .map(({ since }) => Date.parse(since))
        .filter((sinceMs) => sinceMs <= Date.parse(latest.startedAt));
      const groups = [...comparableGroups(countedPoints(points)).values()];
      return { target, points, stalled, steps: groups.flatMap((same) => stepsAmong(same, metric, restartsMs)) };
    });
    return { ...trend, lines };
  });
}

/** The values that the verdict counts: none of a search or a lone shard, and one of a result merged twice. */
function countedPoints(points: readonly TrendPoint[]): readonly TrendPoint[] {
  const counted = points.filter(({ run, suiteRun }) => run.part !== "search" && (suiteRun.shard?.of ?? 1) === 1);
  return [...new Map(counted.map((point) => [point.suiteRun.startedAt, point])).values()];
}

/** Whether an acceptance is for a metric. `Successions.isAcceptedBy` decides its plan and target. */
export function acceptsMetric({ metric }: Acceptance, name: string): boolean {
  return metric === undefined || standardName(metric) === name;
}

/** A regression as the verdict of the latest suite run has it. */
interface OpenChange extends Pick<TrendChange, "before" | "isBeforeMarked" | "after" | "host"> {
  readonly last: { readonly suiteRun: Pick<SuiteRun, "startedAt"> };
  readonly first: OpenChange["last"];
}

/** The line with a change point for its unresolved regression, unless that began before the line's first point. */
export function withOpenRegression(line: TrendLine, open: OpenChange): TrendLine {
  const pointAt = ({ suiteRun }: OpenChange["last"]): TrendPoint | undefined =>
    line.points.findLast((point) => point.suiteRun.startedAt === suiteRun.startedAt);
  const last = pointAt(open.last);
  const first = pointAt(open.first);
  if (last === undefined || first === undefined) return line;
  const { before, isBeforeMarked, after, host } = open;
  const same = line.points.filter((point) => conditionsOf(point) === conditionsOf(first));
  const versions = versionChange(same, same.indexOf(first));
  const others = line.steps.filter((step) => step.first !== first);
  return { ...line, steps: [...others, { last, first, before, isBeforeMarked, after, host, versions, state: "open" }] };
}

interface Measured {
  readonly suiteRun: Pick<SuiteRun, "machine">;
  readonly measured: Method;
  readonly version: PlanFingerprint;
}

/** The kind of host, the plan's version and the method. Values are compared only if all are the same. */
export function conditionsOf({ suiteRun, version, measured }: Measured): string {
  return `${hostKind(suiteRun.machine)} ${version.id} ${methodKey(measured)}`;
}

/** Groups values by `conditionsOf`. A host that returns, or an edit that is reverted, thus continues its own series. */
export function comparableGroups<Point extends Measured>(
  points: readonly Point[],
): ReadonlyMap<string, readonly Point[]> {
  return Map.groupBy(points, (point) => conditionsOf(point));
}

function stepsAmong(
  points: readonly TrendPoint[],
  metric: Trend["metric"],
  restartsMs: readonly number[],
): readonly TrendChange[] {
  const { better } = metric;
  const values = points.map(({ suiteRun, measured }) => ({ startedAt: suiteRun.startedAt, ...trackedValue(measured) }));
  const found = levelChanges(values, better, restartsMs);
  return found.map(({ index, before, isBeforeMarked, after, state }, i) => {
    const from = found[i - 1]?.index ?? 0;
    const to = found[i + 1]?.index ?? points.length;
    const hostsOf = (some: readonly TrendPoint[]): SuiteHost[] => some.map(({ suiteRun }) => suiteRun.machine);
    const slower = better === "lower" ? after / before : before / after;
    return {
      last: points[index - 1] as TrendPoint,
      first: points[index] as TrendPoint,
      before,
      isBeforeMarked,
      after,
      state,
      versions: versionChange(points, index),
      host: hostChange(hostsOf(points.slice(from, index)), hostsOf(points.slice(index, to)), slower),
    };
  });
}

/** The version change of the target, or else of faultline, that is nearest to a change point; null if none is near. */
function versionChange(points: readonly TrendPoint[], index: number): VersionChange | null {
  const namings: readonly ((point: TrendPoint | undefined) => string | null)[] = [
    // Compare builds only with builds: older entries record just a version, and the new format is not a change of
    // build.
    (point) => (point?.run.build === undefined ? null : testedBuild(point.run, point.suiteRun)),
    (point) => point?.run.version ?? null,
    (point) => point?.run.target ?? null,
    (point) => (point === undefined ? null : `faultline ${point.suiteRun.faultlineVersion}`),
  ];
  for (const nameOf of namings)
    for (let distance = 0; distance <= NEARBY_RUNS; distance++)
      for (const at of [index - distance, index + distance]) {
        const [before, after] = [nameOf(points[at - 1]), nameOf(points[at])];
        if (before !== null && after !== null && before !== after) return { before, after };
      }
  return null;
}
