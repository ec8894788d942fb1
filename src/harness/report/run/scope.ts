/** Selects the requests that the first screen of the run report summarizes, from the files of any release. */
import { conditionOf } from "../../metrics/intervals.ts";
import type { RunEvent } from "../../model/events.ts";
import { formatDuration } from "../../model/format.ts";
import type { OperationClass } from "../../model/operations.ts";
import {
  type ClassSummary,
  CONDITIONS,
  type Condition,
  type LatencySummary,
  type RequestSummary,
  type Samples,
} from "../../model/samples.ts";
import { type IntervalRow, intervalRows } from "./intervals.ts";

export interface Scope {
  readonly text: string;
  readonly loop: "open" | "closed";
  readonly requests: ScopeSummary;
  readonly classes: Readonly<Partial<Record<OperationClass, ScopeSummary>>>;
  /** Empty without faults. */
  readonly conditions: readonly ConditionSummary[];
}

export type ScopeSummary = Pick<RequestSummary, "ok" | "failed" | "unknown" | "perSecond"> & {
  readonly latency: Pick<LatencySummary, "p50Ns" | "p99Ns" | "maxNs" | "indicative">;
};

export interface ConditionSummary {
  readonly name: Condition;
  readonly requests: ScopeSummary;
  readonly watchDelivery: ScopeSummary["latency"];
}

/** Null if no phase was measured. */
export function scopeOf(samples: Samples, events: readonly RunEvent[]): Scope | null {
  const { overview: stored } = samples;
  if (stored?.requests === undefined) return releasedScope(samples, events);
  const { loop, phases, requests, classes } = stored;
  const names =
    phases.length > 3 ? `${phases.length} phases` : `phase${phases.length > 1 ? "s" : ""} ${phases.join(", ")}`;
  const isMerged = stored.conditions === undefined;
  const conditions = isMerged
    ? releasedConditions(samples, loop, events)
    : CONDITIONS.flatMap((name) => {
        const { requests: own, watchDelivery } = stored.conditions?.[name] ?? {};
        return own === undefined || watchDelivery === undefined ? [] : { name, requests: own, watchDelivery };
      });
  const merged = isMerged && conditions.length > 0 ? ` ${HIGHEST}` : "";
  return {
    text: `Measured over ${names} (${loop} loop, ${formatDuration(stored.durationNs)}). Latencies are of successful requests.${merged}`,
    loop,
    requests,
    classes: Object.fromEntries(classes.map((one) => [one.class, one])),
    conditions,
  };
}

const HIGHEST = "Each percentile is the highest of any interval and request type.";

function releasedScope(samples: Samples, events: readonly RunEvent[]): Scope | null {
  const all = intervalRows(samples);
  const loop = all.some((row) => row.loop === "open") ? "open" : "closed";
  const rows = all.filter((row) => row.loop === loop);
  if (rows.length === 0) return null;
  const names = new Set(rows.flatMap(({ classes }) => classes.map((one) => one.class)));
  return {
    text: `Measured over the ${loop}-loop phases by an earlier release. ${HIGHEST}`,
    loop,
    requests: merged(rows),
    classes: Object.fromEntries([...names].map((name) => [name, merged(rows, (one) => one.class === name)])),
    conditions: releasedConditions(samples, loop, events),
  };
}

const WINDOW_CONDITIONS: Readonly<Record<string, Condition>> = {
  before: "healthy",
  during: "faults",
  after: "recovery",
};

function releasedConditions(
  samples: Samples,
  loop: Scope["loop"],
  events: readonly RunEvent[],
): readonly ConditionSummary[] {
  const rows = intervalRows(samples);
  const names =
    samples.stretches?.map((one) => conditionOf(one, events)) ?? rows.map(({ name }) => WINDOW_CONDITIONS[name]);
  const conditions = CONDITIONS.flatMap((name) => {
    const own = rows.filter((row, i) => row.loop === loop && names[i] === name);
    return own.length === 0
      ? []
      : { name, requests: merged(own), watchDelivery: highest(own.map((row) => row.watchDelivery)) };
  });
  return conditions.some(({ name }) => name !== "healthy") ? conditions : [];
}

/** Earlier releases stored percentiles only per interval and class. They cannot be merged, so the highest are shown. */
function merged(rows: readonly IntervalRow[], fits = (_: ClassSummary): boolean => true): ScopeSummary {
  const parts = rows.flatMap(({ classes }) => classes.filter(fits));
  const sum = (field: "ok" | "failed" | "unknown"): number => parts.reduce((total, one) => total + one[field], 0);
  // A closed-loop row of the first release has no duration, but its count and its rate give it.
  const seconds = rows
    .filter(({ classes }) => classes.some(fits))
    .map(({ durationNs, classes: [one] }) => durationNs / 1e9 || (one?.perSecond ? one.ok / one.perSecond : 0))
    .reduce((a, b) => a + b, 0);
  const [perSecond, latency] = [seconds > 0 ? sum("ok") / seconds : 0, highest(parts.map((one) => one.latency))];
  return { ok: sum("ok"), failed: sum("failed"), unknown: sum("unknown"), perSecond, latency };
}

function highest(all: readonly LatencySummary[]): ScopeSummary["latency"] {
  const max = (field: "p50Ns" | "p99Ns" | "maxNs"): number | null =>
    all.reduce((ns, latency) => Math.max(ns, latency[field] ?? 0), 0) || null;
  return { p50Ns: max("p50Ns"), p99Ns: max("p99Ns"), maxNs: max("maxNs") };
}
