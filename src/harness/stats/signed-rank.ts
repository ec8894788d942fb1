/** The Hodges-Lehmann estimate, with an exact confidence interval from Wilcoxon's signed-rank test. */
import { assert } from "../../base/assert.ts";
import { median } from "./median.ts";

/** The maximum sample size. The null distribution is counted exactly, and up to this size its counts fit a double. */
const VALUES_MAX = 50;

interface Estimate {
  /** The median of the means of all pairs of values (Hodges and Lehmann 1963). */
  readonly median: number;
  /** The confidence interval. An end is infinite if there are too few values to bound it. */
  readonly low: number;
  readonly high: number;
}

/**
 * Estimates the centre of a symmetric distribution from 1 to 50 independent values. The confidence interval is exact at
 * any sample size (Hollander and Wolfe, Nonparametric Statistical Methods, section 3.3). `tail` is the error
 * probability of its lower end, `highTail` that of its upper end.
 */
export function hodgesLehmann(values: readonly number[], tail: number, highTail: number = tail): Estimate {
  const { length } = values;
  assert(length >= 1 && length <= VALUES_MAX, "1 to 50 values", { length });
  for (const one of [tail, highTail]) assert(one > 0 && one < 0.5, "a tail is a probability below a half", { one });
  const means = walshAverages(values);
  const counts = sumsOfRanks(length);
  const [below, above] = [criticalRank(counts, tail * 2 ** length), criticalRank(counts, highTail * 2 ** length)];
  return {
    median: median(means),
    low: means[below - 1] ?? Number.NEGATIVE_INFINITY,
    high: means[means.length - above] ?? Number.POSITIVE_INFINITY,
  };
}

/** The means of all pairs of values, including each value with itself, in ascending order. */
function walshAverages(values: readonly number[]): Float64Array {
  const means = new Float64Array((values.length * (values.length + 1)) / 2);
  let next = 0;
  for (const [i, a] of values.entries()) for (const b of values.slice(i)) means[next++] = (a + b) / 2;
  return means.sort();
}

/** How many of the smallest rank sums together have a count of at most `allowed`. */
function criticalRank(counts: readonly number[], allowed: number): number {
  let sum = 0;
  let rank = 0;
  while (sum + (counts[rank] as number) <= allowed) {
    sum += counts[rank] as number;
    rank++;
  }
  return rank;
}

/** The null distribution: for each sum, the number of subsets of the ranks 1 to `count` that add up to it. */
function sumsOfRanks(count: number): readonly number[] {
  const counts = new Array<number>((count * (count + 1)) / 2 + 1).fill(0);
  counts[0] = 1;
  for (let rank = 1; rank <= count; rank++)
    for (let sum = counts.length - 1; sum >= rank; sum--)
      counts[sum] = (counts[sum] as number) + (counts[sum - rank] as number);
  return counts;
}
