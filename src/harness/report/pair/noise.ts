/**
 * Decides which differences between two runs exceed their noise. The requests of a run are far from independent, so the
 * noise is estimated by the method of batch means: from how the ratio of B to A varies between consecutive parts of an
 * interval. Pairing the parts cancels what both runs have in common, such as a ramp or the warm-up of a JIT compiler.
 */

import { sum } from "../../../base/sum.ts";
import { busyHost } from "../../metrics/indicative.ts";
import { overlapNs } from "../../metrics/intervals.ts";
import { isMeasuredAlike } from "../../metrics/method.ts";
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
/** The resident set is steady within a run, but its level depends on when the garbage collector grew the heap. */
const MEMORY_NOISE_MIN = 1.25;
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
  const ratio = b.value / a.value;
  // Nothing in the runs tells how much of a difference their methods make.
  const noise = isMeasuredAlike(a.name, ...pair) && hasEnoughRequests(name, a, b) ? noiseOf(pair, name) : null;
  const floored = Math.max(b.value, floorOf(b)) / Math.max(a.value, floorOf(a));
  const factor = Math.max(floored, 1 / floored);
  const direction = floored > 1 === (a.better === "lower") ? "worse" : "better";
  if (noise !== null && factor > noise) return { ratio, noise, kind: direction, unproven: "" };
  if (name.measure === "errors" && isErrorJump(a, b, factor))
    return { ratio, noise: null, kind: direction, unproven: "" };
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

function hasEnoughRequests({ measure }: MetricName, a: Metric, b: Metric): boolean {
  if (measure === "memory") return true;
  // The samples of a throughput are its successes, and a fall from many to none is a change.
  if (measure === "throughput") return Math.max(a.samples, b.samples) >= REQUESTS_MIN;
  if (Math.min(a.samples, b.samples) < REQUESTS_MIN) return false;
  if (measure !== "errors") return true;
  const failures = Math.round(Math.max(a.value * a.samples, b.value * b.samples));
  return failures === 0 || failures >= REQUESTS_MIN;
}

function noiseOf(pair: RunPair, name: MetricName): number | null {
  const margin = Math.exp(logMarginOf(pair, name) ?? Number.POSITIVE_INFINITY);
  if (margin > NOISE_MAX) return null;
  if (name.measure === "memory") return Math.max(MEMORY_NOISE_MIN, margin);
  return hostFactor(pair) * Math.max(NOISE_MIN, margin);
}

function isErrorJump(a: Metric, b: Metric, factor: number): boolean {
  if (Math.min(a.samples, b.samples) < ERROR_JUMP.requests) return false;
  const share = Math.abs(b.value - a.value);
  if (share * (b.value > a.value ? b : a).samples < ERROR_JUMP.requests) return false;
  return share >= (factor >= ERROR_JUMP.factor ? ERROR_JUMP.share : ERROR_JUMP.shareAlone);
}

/** How far the logarithm of the ratio may be off by chance. */
function logMarginOf([a, b]: RunPair, { what, where, measure }: MetricName): number | null {
  // Buckets have only the operation mix.
  if (isWorkloadSubject(what)) return null;
  const [inA, inB] = [bucketsOf(a, where, what), bucketsOf(b, where, what)];
  const count = Math.min(BATCHES_MAX, inA.length, inB.length);
  const batch = (buckets: Batch, i: number): Batch =>
    buckets.slice(Math.floor((i * buckets.length) / count), Math.floor(((i + 1) * buckets.length) / count));
  const marginIn = (requests: string): number | null => {
    const ratios = Array.from({ length: count }, (_, i) => {
      const [x, y] = [valueIn(a, batch(inA, i), requests, measure), valueIn(b, batch(inB, i), requests, measure)];
      return x === null || y === null ? [] : [Math.log(y / x)];
    });
    return batchMeansMargin(ratios.flat());
  };
  // Buckets have no watch latencies. An event follows its put, and varies with it.
  if (what === "watch") return marginIn("put");
  if (what !== "request" || (measure !== "p50" && measure !== "p99")) return marginIn(what);
  // Percentiles of different classes cannot be pooled, so all requests together count as noisy as the noisiest class.
  return largest(OPERATION_CLASSES.map((name) => marginIn(name) ?? undefined)) ?? null;
}

/** Consecutive buckets of an interval. */
type Batch = readonly TimeBucket[];

function bucketsOf({ intervals, timeline }: PairedRun, where: string, what: string): Batch {
  const spans = new SpanIndex(intervals.filter(({ name }) => where === WHOLE_RUN || name === where));
  const isClass = OPERATION_CLASSES.some((name) => name === what);
  return timeline.buckets.filter(
    (bucket) =>
      (!isClass || what in bucket.classes) &&
      spans.near([bucket]).some((span) => 2 * overlapNs(span, bucket) > bucket.endNs - bucket.startNs),
  );
}

/** A positive value that varies as the measure does in one batch. Null if the stored buckets do not allow one. */
function valueIn({ server }: PairedRun, batch: Batch, what: string, measure: string): number | null {
  const summaries = batch.flatMap(({ classes }) =>
    Object.entries(classes).flatMap(([name, one]): BucketSummary[] =>
      what === "request" || what === name ? [one] : [],
    ),
  );
  const [ok, errors] = [sum(summaries.map((one) => one.ok)), sum(summaries.map((one) => one.errors))];
  const process = (): readonly ProcessSample[] => (server?.members ?? []).flatMap((member) => member.process);
  const shareIn = (sample: ProcessSample): number =>
    sum(batch.map((bucket) => overlapNs(bucket, sample))) / (sample.endNs - sample.startNs);
  const positive = (value: number): number | null => (value > 0 && Number.isFinite(value) ? value : null);
  switch (measure) {
    case "throughput":
      return (ok + 1) / sum(batch.map(({ startNs, endNs }) => endNs - startNs));
    case "errors":
      return positive(Math.max(FLOORS.share, errors / (ok + errors)));
    case "p50":
      return positive(Math.exp(sum(summaries.map((one) => one.ok * Math.log(one.p50Ns ?? 1))) / ok));
    case "p99":
      // The worst buckets set the p99 of the whole.
      return positive(Math.max(...summaries.map(({ p99Ns }) => p99Ns ?? 0)));
    case "cpu":
      return positive(sum(process().map((sample) => sample.cpuSeconds * shareIn(sample))) / ok);
    case "memory":
      return positive(Math.max(...process().map((sample) => (shareIn(sample) > 0 ? sample.residentBytes : 0))));
    default:
      return null;
  }
}
