import type { MetricUnit } from "../../model/metric.ts";
import {
  type SuiteEntry,
  type SuiteHost,
  type SuiteMetric,
  type SuiteRun,
  testedBuild,
} from "../../model/suite-run.ts";
import { type ChangePoint, changePoints } from "../../stats/change-points.ts";
import { type MachineShare, machineShare } from "./host-noise.ts";

/** One figure of one plan, with a line for each target, over the nights of a suite. */
export interface Trend {
  readonly suite: string;
  readonly plan: string;
  readonly figure: Pick<SuiteMetric, "name" | "unit" | "better">;
  readonly lines: readonly TrendLine[];
}

export interface TrendLine {
  readonly target: string;
  /** Oldest first. */
  readonly points: readonly TrendPoint[];
  readonly steps: readonly Step[];
}

export interface TrendPoint {
  readonly night: SuiteRun;
  readonly run: SuiteEntry;
  readonly value: number;
}

/** Where a figure changed its level, somewhere near these two nights. */
export interface Step extends Omit<ChangePoint, "index"> {
  readonly last: TrendPoint;
  readonly first: TrendPoint;
  readonly versions: VersionChange | null;
  /** What the machine's own probes did meanwhile; null: nothing that they show. */
  readonly machine: MachineShare | null;
}

export interface VersionChange {
  readonly before: string;
  readonly after: string;
}

/** Figures at or below these count as this much: nothing has no logarithm, and the double of next to nothing is no news. */
export const FLOORS: Readonly<Record<MetricUnit, number>> = { ns: 1_000, share: 0.001, "per-second": 0.1, bytes: 1024 };

/** A change is placed this many nights too early or too late at times. */
const NEAR_NIGHTS = 3;

/** Every figure of every plan, in the order in which the nights name them. `nights` are oldest first. */
export function trendsOf(nights: readonly SuiteRun[]): readonly Trend[] {
  const trends = new Map<string, Omit<Trend, "lines"> & { readonly lines: Map<string, TrendPoint[]> }>();
  for (const night of nights)
    for (const run of night.runs)
      for (const { name, unit, better, value } of run.figures) {
        const key = JSON.stringify([night.suite, name, run.plan]);
        const trend = trends.get(key) ?? {
          suite: night.suite,
          plan: run.plan,
          figure: { name, unit, better },
          lines: new Map<string, TrendPoint[]>(),
        };
        trends.set(key, trend);
        const points = trend.lines.get(run.target) ?? [];
        trend.lines.set(run.target, points);
        points.push({ night, run, value });
      }
  return [...trends.values()].map((trend) => ({
    ...trend,
    lines: [...trend.lines].map(([target, points]) => ({ target, points, steps: stepsOf(points, trend.figure) })),
  }));
}

/** Values of different machines are never compared; one that comes back goes on where it was. */
function stepsOf(points: readonly TrendPoint[], figure: Trend["figure"]): readonly Step[] {
  const machines = new Map<string, TrendPoint[]>();
  for (const point of points) {
    const name = machineName(point.night.machine);
    const same = machines.get(name) ?? [];
    machines.set(name, same);
    same.push(point);
  }
  return [...machines.values()].flatMap((same) => stepsOnMachine(same, figure));
}

/**
 * The kind of host; where it changes, a series breaks. Only Node's major version counts: CI runners pick up its other
 * updates every few weeks, and each would discard the baseline.
 */
export function machineName({ cpu, cores, node, filesystem }: SuiteHost): string {
  return `${cpu}, ${cores} cores, Node ${node.split(".")[0]}, ${filesystem}`;
}

function stepsOnMachine(points: readonly TrendPoint[], { unit, better }: Trend["figure"]): readonly Step[] {
  const found = changePoints(points.map(({ value }) => Math.max(value, FLOORS[unit])));
  return found.map(({ index, before, after, chance }, i) => {
    const from = found[i - 1]?.index ?? 0;
    const to = found[i + 1]?.index ?? points.length;
    const machinesOf = (some: readonly TrendPoint[]): SuiteHost[] => some.map(({ night }) => night.machine);
    const slower = better === "lower" ? after / before : before / after;
    return {
      last: points[index - 1] as TrendPoint,
      first: points[index] as TrendPoint,
      before,
      after,
      chance,
      versions: versionChange(points, index),
      machine: machineShare(machinesOf(points.slice(from, index)), machinesOf(points.slice(index, to)), slower),
    };
  });
}

/** The change of version that is nearest to a step, of the target or else of faultline itself; null where none is near. */
function versionChange(points: readonly TrendPoint[], index: number): VersionChange | null {
  const namings: readonly ((point: TrendPoint | undefined) => string | null)[] = [
    // A build is written differently since it is recorded with its commit, which is no change of build.
    (point) => (point?.run.build === undefined ? null : testedBuild(point.run, point.night)),
    (point) => point?.run.version ?? null,
    (point) => (point === undefined ? null : `faultline ${point.night.faultlineVersion}`),
  ];
  for (const nameOf of namings)
    for (let distance = 0; distance <= NEAR_NIGHTS; distance++)
      for (const at of [index - distance, index + distance]) {
        const [before, after] = [nameOf(points[at - 1]), nameOf(points[at])];
        if (before !== null && after !== null && before !== after) return { before, after };
      }
  return null;
}
