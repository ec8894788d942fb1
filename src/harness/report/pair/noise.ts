/**
 * Decides which differences between two runs exceed their noise. The requests of a run are far from independent, so the
 * noise is estimated by the method of batch means: from how the ratio of B to A varies between consecutive parts of an
 * interval. Pairing the parts cancels what both runs have in common, such as a ramp or the warm-up of a JIT compiler.
 */

import { sum } from "../../../base/sum.ts";
import { busyHost } from "../../metrics/indicative.ts";
import { lengthOf, overlapNs } from "../../metrics/intervals.ts";
import type { Measure } from "../../metrics/measure.ts";
import { measureOf } from "../../metrics/measures.ts";
import { isMeasuredAlike } from "../../metrics/method.ts";
import type { Batch } from "../../metrics/readings.ts";
import { largest } from "../../metrics/server.ts";
import { SpanIndex } from "../../metrics/span-index.ts";
import { FLOORS, floorOf } from "../../metrics/trends/trends.ts";
import { type Metric, type MetricName, splitMetricName, WHOLE_RUN } from "../../model/metric.ts";
import { OPERATION_CLASSES } from "../../model/operations.ts";
import type { BucketSummary, TimeBucket } from "../../model/samples.ts";
import type { ProcessSample } from "../../model/server.ts";
import { isWorkloadSubject } from "../../model/timings.ts";
import { BATCHES_MAX, batchMeansMargin } from "../../stats/batch-means.ts";
import type { PairedRun, RunPair } from "./runs.ts";

/** Runs of one build differ by up to this factor for reasons that are constant within a run, such as memory layout. */
const NOISE_MIN = 1.1;
/** A wider margin says nothing, as when an election came a second earlier in one run. */
const NOISE_MAX = 100;
/** With fewer requests, most batches are empty in both runs, and their agreement would pass for a low noise. */
const REQUESTS_MIN = 30;
/** A difference of this factor is worth a look even if it cannot be told from noise. */
const LARGE_FACTOR = 2;
/**
 * Failures come in bursts, which batch means take for noise. An error rate has therefore also changed if it differs by
 * at least `factor` and by `share`, or by `shareAlone`, and the difference amounts to at least `requests`.
 */
const ERROR_JUMP = { factor: 10, share: 0.01, shareAlone: 0.3, requests: 10 } as const;

export interface RunDifference {
  /** B's value divided by A's. */
  readonly ratio: number;
  /** The factor by which the runs may differ by chance. Null if there is no estimate, as for a single event. */
  readonly noise: number | null;
  /** Empty unless the difference exceeds the noise, or is a jump of the error rate. */
  readonly kind: "worse" | "better" | "";
  /** The direction of a large difference that has no `kind`, because its noise is unknown or larger still. */
  readonly unproven: "worse" | "better" | "";
}

/** Compares one metric of run A with the same metric of run B. */
export function differenceOf(pair: RunPair, a: Metric, b: Metric): RunDifference {
  const name = splitMetricName(a.name) as MetricName;
  const row = measureOf(a.name) as Measure;
  const ratio = b.value / a.value;
  // Nothing in the runs tells how much of a difference their methods make.
  const noise = isMeasuredAlike(a.name, ...pair) && hasEnoughRequests(row, a, b) ? noiseOf(pair, name, row) : null;
  const floored = Math.max(b.value, floorOf(b)) / Math.max(a.value, floorOf(a));
  const factor = Math.max(floored, 1 / floored);
  const direction = floored > 1 === (a.better === "lower") ? "worse" : "better";
  if (noise !== null && factor > noise) return { ratio, noise, kind: direction, unproven: "" };
  if (row.isErrorRate && isErrorJump(a, b, factor)) return { ratio, noise: null, kind: direction, unproven: "" };
  return { ratio, noise, kind: "", unproven: factor >= LARGE_FACTOR ? direction : "" };
}

/** Whether the host was so much busier during one run that it could hide even a large difference. */
export function isTooBusyToCompare(pair: RunPair): boolean {
  return hostFactor(pair) >= LARGE_FACTOR;
}

/** A host that is busy throughout one run leaves no trace in that run's variation. */
function hostFactor([a, b]: RunPair): number {
  return busyHost(a.samples, b.samples)?.ratio ?? 1;
}

function hasEnoughRequests({ subjects, aggregation, isErrorRate }: Measure, a: Metric, b: Metric): boolean {
  if (subjects.includes("member")) return true;
  // The samples of a rate are its successes, and a fall from many to none is a change.
  if (aggregation === "rate") return Math.max(a.samples, b.samples) >= REQUESTS_MIN;
  if (Math.min(a.samples, b.samples) < REQUESTS_MIN) return false;
  if (!isErrorRate) return true;
  const failures = Math.round(Math.max(a.value * a.samples, b.value * b.samples));
  return failures === 0 || failures >= REQUESTS_MIN;
}

function noiseOf(pair: RunPair, name: MetricName, row: Measure): number | null {
  const margin = Math.exp(logMarginOf(pair, name, row) ?? Number.POSITIVE_INFINITY);
  if (margin > NOISE_MAX) return null;
  return (row.isTimed ? hostFactor(pair) : 1) * Math.max(row.noiseMin ?? NOISE_MIN, margin);
}

function isErrorJump(a: Metric, b: Metric, factor: number): boolean {
  if (Math.min(a.samples, b.samples) < ERROR_JUMP.requests) return false;
  const share = Math.abs(b.value - a.value);
  if (share * (b.value > a.value ? b : a).samples < ERROR_JUMP.requests) return false;
  return share >= (factor >= ERROR_JUMP.factor ? ERROR_JUMP.share : ERROR_JUMP.shareAlone);
}

/** How far the logarithm of the ratio may be off by chance. */
function logMarginOf([a, b]: RunPair, { what, where, measure }: MetricName, row: Measure): number | null {
  const { readBatch, unit, isLatency } = row;
  // Buckets have only the operation mix.
  if (readBatch === undefined || isWorkloadSubject(what)) return null;
  const [inA, inB] = [bucketsOf(a, where, what), bucketsOf(b, where, what)];
  const count = Math.min(BATCHES_MAX, inA.length, inB.length);
  const valueIn = (run: PairedRun, all: readonly TimeBucket[], i: number, requests: string): number | null => {
    const buckets = all.slice(Math.floor((i * all.length) / count), Math.floor(((i + 1) * all.length) / count));
    const read = readBatch(batchOf(run, buckets, requests), measure) ?? Number.NaN;
    // A batch without errors would have no ratio to one with errors.
    const value = unit === "share" ? Math.max(FLOORS.share, read) : read;
    return value > 0 && Number.isFinite(value) ? value : null;
  };
  const marginIn = (requests: string): number | null => {
    const ratios = Array.from({ length: count }, (_, i) => {
      const [x, y] = [valueIn(a, inA, i, requests), valueIn(b, inB, i, requests)];
      return x === null || y === null ? [] : [Math.log(y / x)];
    });
    return batchMeansMargin(ratios.flat());
  };
  // Buckets have no watch latencies. An event follows its put, and varies with it.
  if (what === "watch") return marginIn("put");
  if (what !== "request" || !isLatency) return marginIn(what);
  // Percentiles of different classes cannot be pooled, so all requests together count as noisy as the noisiest class.
  return largest(OPERATION_CLASSES.map((name) => marginIn(name) ?? undefined)) ?? null;
}

function bucketsOf({ intervals, timeline }: PairedRun, where: string, what: string): readonly TimeBucket[] {
  const spans = new SpanIndex(intervals.filter(({ name }) => where === WHOLE_RUN || name === where));
  const isClass = OPERATION_CLASSES.some((name) => name === what);
  return timeline.buckets.filter(
    (bucket) =>
      (!isClass || what in bucket.classes) &&
      spans.near([bucket]).some((span) => 2 * overlapNs(span, bucket) > bucket.endNs - bucket.startNs),
  );
}

function batchOf({ server }: PairedRun, buckets: readonly TimeBucket[], what: string): Batch {
  const summaries = buckets.flatMap(({ classes }) =>
    Object.entries(classes).flatMap(([name, one]): BucketSummary[] =>
      what === "request" || what === name ? [one] : [],
    ),
  );
  const processes = (): readonly ProcessSample[] => (server?.members ?? []).flatMap((member) => member.process);
  const shareIn = (sample: ProcessSample): number =>
    sum(buckets.map((bucket) => overlapNs(bucket, sample))) / (sample.endNs - sample.startNs);
  return {
    summaries,
    ok: sum(summaries.map(({ ok }) => ok)),
    errors: sum(summaries.map(({ errors }) => errors)),
    durationNs: lengthOf(buckets),
    cpuSeconds: () => sum(processes().map((sample) => sample.cpuSeconds * shareIn(sample))),
    residentBytes: () => Math.max(...processes().map((sample) => (shareIn(sample) > 0 ? sample.residentBytes : 0))),
  };
}
