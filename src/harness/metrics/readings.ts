/** Reads the values of measures from a run's samples, for the rows of the table of measures that need several steps. */

import { sum } from "../../base/sum.ts";
import { riseShare } from "../model/growth.ts";
import { type Metric, WHOLE_RUN } from "../model/metric.ts";
import type { Qualifier } from "../model/qualifiers.ts";
import type { BucketSummary } from "../model/samples.ts";
import { saturationsOf, usedAllCores } from "./limits.ts";
import { latenciesOf } from "./percentiles.ts";
import type { Scope } from "./scopes.ts";
import { latencyWithTimeouts } from "./timeouts.ts";

/** A measure's value in one scope. `samples` is 1 by default. */
export interface Reading extends Partial<Pick<Metric, "samples" | "interval">> {
  readonly value: number | undefined;
  readonly qualifier?: Qualifier | undefined;
}

/** One subject's requests in consecutive buckets of a run's timeline, and what the members used meanwhile. */
export interface Batch {
  readonly summaries: readonly BucketSummary[];
  readonly ok: number;
  readonly errors: number;
  readonly durationNs: number;
  readonly cpuSeconds: () => number;
  /** The largest resident set of any member. */
  readonly residentBytes: () => number;
}

/** A bucket has only the p50 and the p99. The worst buckets set the p99 of the whole. */
export function readLatencyBatch({ summaries, ok }: Batch, measure: string): number | undefined {
  if (measure === "p50") return Math.exp(sum(summaries.map((one) => one.ok * Math.log(one.p50Ns ?? 1))) / ok);
  return measure === "p99" ? Math.max(...summaries.map(({ p99Ns }) => p99Ns ?? 0)) : undefined;
}

export function shareOf(part: number, whole: number): Reading {
  return { value: part / whole, samples: whole };
}

export function readThroughput({ population, run, where, interval }: Scope): Reading | undefined {
  if (population === undefined) return undefined;
  const { stretches = [], healthy, openLoop, environment } = run;
  const spansOpenLoops = interval === healthy || interval === openLoop;
  const own = stretches.filter(({ name, loop }) => (spansOpenLoops ? loop === "open" : name === where));
  const saturations = saturationsOf(environment).filter(
    ({ phase }) => where === WHOLE_RUN || own.some((one) => one.phase === phase),
  );
  const kind = saturations.every(({ lackedCpu }) => lackedCpu) ? "generator-lacked-cpu" : "generator-saturated";
  return {
    value: population.perSecond,
    samples: population.ok,
    ...(saturations.length > 0 && { qualifier: { kind } }),
  };
}

/** The error rate without timeouts and backpressure. */
export function readUntimedErrors({ population }: Scope): number | undefined {
  if (population === undefined) return undefined;
  const { ok, failed, unknown, timeouts = 0, backpressure = 0 } = population;
  return (failed + unknown - timeouts - backpressure) / (ok + failed + unknown);
}

export function readLatency({ population, interval }: Scope, measure: string, timeoutNs?: number): Reading | undefined {
  if (population === undefined) return undefined;
  const { latency, timeouts = 0 } = population;
  const qualifier: Reading["qualifier"] = latency.indicative?.includes(measure)
    ? { kind: "generator-late" }
    : limitOf(interval);
  if (timeoutNs === undefined) return { value: latenciesOf(latency).get(measure), samples: latency.count, qualifier };
  return { value: latencyWithTimeouts(measure, population, timeoutNs), samples: latency.count + timeouts, qualifier };
}

/** Stalls of the host are no caveat, because thresholds and series already account for them. */
function limitOf(interval: Scope["interval"]): Qualifier | undefined {
  if (interval === undefined) return undefined;
  if (usedAllCores(interval)) return { kind: "all-cores" };
  return interval.warmingRatio === undefined ? undefined : { kind: "warming-up" };
}

/** Combines one field of each member's serializable reads. */
export function readStaleness(
  { reads: rows = [] }: Scope,
  field: "worstNs" | "outdated" | "worstAgeNs",
  combine: (values: readonly number[], reads: number) => number,
): Reading | undefined {
  const values = rows.flatMap((row) => row[field] ?? []);
  const samples = sum(rows.map(({ reads }) => reads));
  return values.length < rows.length ? undefined : { value: combine(values, samples), samples };
}

export function readCpu({ interval }: Scope): Reading | undefined {
  if (interval === undefined || interval.serverCpuMicrosPerOperation === null) return undefined;
  return {
    value: interval.serverCpuMicrosPerOperation * 1e3,
    samples: sum(interval.classes.map(({ ok }) => ok)),
    ...(interval.warmingRatio !== undefined && { qualifier: { kind: "warming-up" } }),
  };
}

/** The steepest growth is at least as steep as any member's, which gives its confidence interval. */
export function readGrowth({ run: { growth = [] }, subject }: Scope, measure: string): Reading | undefined {
  const fits = growth.filter(
    (fit) => fit.measure === measure && subject === (fit.member === null ? "harness" : "member"),
  );
  if (fits.length === 0) return undefined;
  const highest = (field: "perHour" | "low" | "high"): number => Math.max(...fits.map((fit) => fit[field]));
  return {
    value: highest("perHour"),
    samples: sum(fits.map(({ samples }) => samples)),
    interval: { low: highest("low"), high: highest("high") },
  };
}

export function readMemoryRise({ run: { growth = [] } }: Scope): Reading | undefined {
  const shares = growth.flatMap(({ member, rise }) => (member === null || rise === undefined ? [] : riseShare(rise)));
  return shares.length === 0 ? undefined : { value: Math.max(...shares) };
}
