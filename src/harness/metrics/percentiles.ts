/** Percentiles of a latency histogram, and how many samples each needs. */
import type { Histogram } from "../../base/histogram.ts";
import { percentileOf, STANDARD_PERCENTILES } from "../model/metric.ts";
import type { LatencySummary } from "../model/samples.ts";

/**
 * Minimum number of samples beyond a tail percentile, so that one outlier does not set it. Also the minimum for a
 * median or a mean.
 */
const SAMPLES_MIN = 10;
/** Tolerance for floating-point error, so that 99.9% of 10,000 is rank 9,990. */
const ROUNDING = 1e-6;

/** How many samples a latency measure needs: 1 for `max`, 10 for `mean` and `p50`, 200 for `p95`, 1,000 for `p99`. */
export function samplesNeeded(measure: string): number {
  const percentile = percentileOf(measure);
  if (percentile === null) return measure === "max" ? 1 : SAMPLES_MIN;
  const share = percentile <= 50 ? percentile / 50 : 1 - percentile / 100;
  return Math.round(SAMPLES_MIN / share);
}

/** The nearest rank of a percentile among `count` values, counted from 1. */
export function rankOf(percentile: number, count: number): number {
  return Math.max(1, Math.ceil((percentile * count) / 100 - ROUNDING));
}

/**
 * Percentiles in nanoseconds, keyed by measure ("p95"). `timeouts` extra samples rank above everything in the
 * histogram; a percentile that falls on one of them, or has too few samples, is omitted.
 */
export function percentilesOf(
  histogram: Histogram,
  percentiles: readonly number[],
  timeouts = 0,
): Readonly<Record<string, number>> {
  const count = histogram.count + timeouts;
  return Object.fromEntries(
    percentiles.flatMap((percentile) => {
      const [measure, rank] = [`p${percentile}`, rankOf(percentile, count)];
      if (count < samplesNeeded(measure) || rank > histogram.count) return [];
      return [[measure, Math.round(histogram.quantile((rank - 0.5) / histogram.count))]];
    }),
  );
}

export function summaryOf(histogram: Histogram, percentiles: readonly number[] = STANDARD_PERCENTILES): LatencySummary {
  const { count } = histogram;
  const percentilesNs = percentilesOf(histogram, percentiles);
  return {
    count,
    p50Ns: percentilesNs["p50"] ?? null,
    p99Ns: percentilesNs["p99"] ?? null,
    p999Ns: percentilesNs["p99.9"] ?? null,
    maxNs: count === 0 ? null : histogram.max,
    meanNs: count < samplesNeeded("mean") ? null : Math.round(histogram.mean),
    percentilesNs,
  };
}

/** Nanoseconds by measure ("p99", "mean", "max") for every measure that has enough samples. */
export function latenciesOf(summary: LatencySummary): ReadonlyMap<string, number> {
  const { p50Ns, p99Ns, p999Ns, percentilesNs = { p50: p50Ns, p99: p99Ns, "p99.9": p999Ns } } = summary;
  const all = Object.entries({ ...percentilesNs, mean: summary.meanNs ?? null, max: summary.maxNs });
  return new Map(all.flatMap(([measure, value]) => (value === null ? [] : [[measure, value]])));
}
