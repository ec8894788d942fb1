/** Turns readings of a cluster's counters into costs per request. It has no side effects. */
import { COST_MEASURES, COUNTERS, GAUGES } from "../../metrics/cost-measures.ts";
import type { CostMeasureName } from "../../model/costs.ts";

/** The value of each measure, or undefined if the store does not report it. */
export type Values = { readonly [Name in CostMeasureName]?: number | undefined };

/** Totals over all members. */
export interface Reading {
  readonly atMs: number;
  readonly values: Values;
}

/** What a cluster spends without any request. */
export interface Overhead {
  readonly perSecond: Values;
  /** What one reading of the counters itself adds to them. */
  readonly perReading: Values;
  /** The least CPU time between two readings that their clock can measure. */
  readonly cpuResolutionNs: number;
  readonly members: number;
}

/** One build's values in one case. */
export interface Costs {
  readonly values: Values;
  /** The least value that the measurement could tell from zero, if it knows one. */
  readonly resolution: Values;
}

/** The error of each counter over a burst, apart from the idle rate: a heartbeat more, or the scrape's buffers. */
const BURST_ERROR = { allocated: 3e6, "peer-bytes": 1000, "wal-bytes": 200, syncs: 2, commits: 2 } as const;
/** While a member has writes, a timer commits its database this often. That is the default of Go etcd and etcd-ts. */
const TIMED_COMMITS_PER_SECOND = 10;

function valuesOf<Name extends CostMeasureName>(names: readonly Name[], read: (name: Name) => number): Values {
  const entries = names.map((name) => [name, read(name)] as const);
  return Object.fromEntries(entries.filter(([, value]) => Number.isFinite(value)));
}

/** NaN if either reading lacks the value, so that all that is derived from it is missing too. */
function rise(before: Values, after: Values, name: CostMeasureName): number {
  return (after[name] ?? Number.NaN) - (before[name] ?? Number.NaN);
}

/** Solves for both parts of the overhead, from two idle intervals of different lengths. */
export function overheadOf(
  brief: readonly [Reading, Reading],
  long: readonly [Reading, Reading],
  cpuResolutionNs: number,
  members: number,
): Overhead {
  const secondsOf = ([from, to]: typeof brief): number => (to.atMs - from.atMs) / 1000;
  const riseIn = ([from, to]: typeof brief, name: CostMeasureName): number => rise(from.values, to.values, name);
  const rate = (name: CostMeasureName): number =>
    Math.max(0, (riseIn(long, name) - riseIn(brief, name)) / (secondsOf(long) - secondsOf(brief)));
  return {
    perSecond: valuesOf(COUNTERS, rate),
    perReading: valuesOf(COUNTERS, (name) => Math.max(0, riseIn(long, name) - rate(name) * secondsOf(long))),
    cpuResolutionNs,
    members,
  };
}

/** The costs of one second without requests. */
export function idleCosts({ perSecond, cpuResolutionNs }: Overhead): Costs {
  return { values: perSecond, resolution: { ...BURST_ERROR, cpu: cpuResolutionNs } };
}

/** The costs of each of the `count` requests between two readings. */
export function burstCosts(before: Reading, after: Reading, count: number, overhead: Overhead): Costs {
  const seconds = (after.atMs - before.atMs) / 1000;
  const idle = (name: CostMeasureName): number => (overhead.perSecond[name] ?? Number.NaN) * seconds;
  const net = (name: CostMeasureName): number =>
    rise(before.values, after.values, name) - idle(name) - (overhead.perReading[name] ?? Number.NaN);
  // The commits of the timer follow the length of the burst, so they would only repeat what the latency says.
  const commits = overhead.members * (BURST_ERROR.commits + TIMED_COMMITS_PER_SECOND * seconds);
  const errors = { ...BURST_ERROR, cpu: overhead.cpuResolutionNs, commits };
  return {
    values: valuesOf(COUNTERS, (name) => net(name) / count),
    // The idle rate is an estimate, so a cost that is smaller than what was subtracted for it is noise.
    resolution: valuesOf(COUNTERS, (name) => Math.max(errors[name], idle(name)) / count),
  };
}

/** How much each gauge, such as the heap or the number of goroutines, has grown during a case. */
export function remainsOf(before: Values, after: Values): Values {
  return valuesOf(GAUGES, (name) => rise(before, after, name));
}

/** Both builds' values as they enter a pair: raised to a common floor. Null if either build lacks the measure. */
export function floored(
  measure: CostMeasureName,
  ofA: Costs,
  ofB: Costs,
  least: number = COST_MEASURES[measure].floor,
): { readonly a: number; readonly b: number; readonly floor: number } | null {
  const a = ofA.values[measure];
  const b = ofB.values[measure];
  if (a === undefined || b === undefined) return null;
  // A resolution raises the common floor only if its own build's value is below it, and so is not a measurement.
  const bound = (value: number, resolution = 0): number => (value < resolution ? resolution : 0);
  const floor = Math.max(least, bound(a, ofA.resolution[measure]), bound(b, ofB.resolution[measure]));
  return { a: Math.max(a, floor), b: Math.max(b, floor), floor };
}
