/** Gives the samples of any release their intervals, and the summary of all of them. */
import { sum } from "../../../base/sum.ts";
import { conditionOf } from "../../metrics/intervals.ts";
import type { RunEvent } from "../../model/events.ts";
import {
  type ClassSummary,
  CONDITIONS,
  type Condition,
  type LatencySummary,
  NO_LATENCY,
  type Overview,
  type Samples,
} from "../../model/samples.ts";
import type { ConditionSummary, IntervalRow, Scope, ScopeSummary } from "../../model/stored-run.ts";

const WINDOW_CONDITIONS = { before: "healthy", during: "faults", after: "recovery" } as const;

interface ConditionedRow extends IntervalRow {
  /** Null if the run did not store when the interval was. */
  readonly condition: Condition | null;
}

/** Release f09421d had no named intervals. It gets its closed-loop phases, then before, during and after the faults. */
export function intervalsOf(
  { stretches, capacity, windows }: Samples,
  events: readonly RunEvent[],
): readonly ConditionedRow[] {
  if (stretches !== undefined)
    return stretches.map((interval) => ({ ...interval, condition: conditionOf(interval, events) }));
  const closed = capacity.map(
    ({ phase, classes, serverCpuMicrosPerOperation, clientCpuMicrosPerOperation }): ConditionedRow => ({
      name: phase,
      loop: "closed",
      condition: null,
      classes,
      watchDelivery: NO_LATENCY,
      outagesNs: {},
      serverCpuMicrosPerOperation,
      clientCpuMicrosPerOperation,
    }),
  );
  const open = windows.map(
    ({ name, startNs, endNs, classes, watchDelivery }): ConditionedRow => ({
      name,
      loop: "open",
      condition: WINDOW_CONDITIONS[name],
      durationNs: endNs - startNs,
      classes,
      watchDelivery,
      outagesNs: {},
      serverCpuMicrosPerOperation: null,
      clientCpuMicrosPerOperation: null,
    }),
  );
  return [...closed, ...open];
}

/** The stored overview. What an earlier release's lacks is merged from the intervals. Null if nothing was measured. */
export function scopeOf({ overview }: Samples, intervals: readonly ConditionedRow[]): Scope | null {
  if (overview?.requests === undefined) return mergedScope(intervals);
  const { loop, phases, durationNs, requests, classes, conditions: stored } = overview;
  const conditions =
    stored === undefined ? mergedConditions(intervals.filter((row) => row.loop === loop)) : storedConditions(stored);
  return {
    loop,
    pooled: { phases, durationNs },
    requests,
    classes: Object.fromEntries(classes.map((one) => [one.class, one])),
    conditions,
    isMerged: stored === undefined && conditions.length > 0,
  };
}

function storedConditions(stored: NonNullable<Overview["conditions"]>): readonly ConditionSummary[] {
  return CONDITIONS.flatMap((name) => {
    const { requests, watchDelivery } = stored[name] ?? {};
    return requests === undefined || watchDelivery === undefined ? [] : { name, requests, watchDelivery };
  });
}

function mergedScope(intervals: readonly ConditionedRow[]): Scope | null {
  const loop = intervals.some((row) => row.loop === "open") ? "open" : "closed";
  const rows = intervals.filter((row) => row.loop === loop);
  if (rows.length === 0) return null;
  const names = new Set(rows.flatMap(({ classes }) => classes.map((one) => one.class)));
  return {
    loop,
    requests: merged(rows),
    classes: Object.fromEntries([...names].map((name) => [name, merged(rows, (one) => one.class === name)])),
    conditions: mergedConditions(rows),
    isMerged: true,
  };
}

function mergedConditions(rows: readonly ConditionedRow[]): readonly ConditionSummary[] {
  const conditions = CONDITIONS.flatMap((name) => {
    const own = rows.filter(({ condition }) => condition === name);
    if (own.length === 0) return [];
    return { name, requests: merged(own), watchDelivery: highest(own.map((row) => row.watchDelivery)) };
  });
  return conditions.some(({ name }) => name !== "healthy") ? conditions : [];
}

/** Counts add up. Percentiles cannot be merged, so the highest stands for all. */
function merged(rows: readonly IntervalRow[], fits = (_: ClassSummary): boolean => true): ScopeSummary {
  const parts = rows.flatMap(({ classes }) => classes.filter(fits));
  const ok = sum(parts.map((part) => part.ok));
  const seconds = sum(rows.filter(({ classes }) => classes.some(fits)).map(secondsOf));
  return {
    ok,
    failed: sum(parts.map((part) => part.failed)),
    unknown: sum(parts.map((part) => part.unknown)),
    perSecond: seconds > 0 ? ok / seconds : 0,
    latency: highest(parts.map((part) => part.latency)),
  };
}

/** Where no duration was stored, a count and its rate give it. */
function secondsOf({ durationNs, classes }: IntervalRow): number {
  if (durationNs !== undefined) return durationNs / 1e9;
  const served = classes.find(({ perSecond }) => perSecond > 0);
  return served === undefined ? 0 : served.ok / served.perSecond;
}

function highest(all: readonly LatencySummary[]): ScopeSummary["latency"] {
  const max = (field: "p50Ns" | "p99Ns" | "maxNs"): number | null =>
    all.reduce((ns, latency) => Math.max(ns, latency[field] ?? 0), 0) || null;
  return { p50Ns: max("p50Ns"), p99Ns: max("p99Ns"), maxNs: max("maxNs") };
}
