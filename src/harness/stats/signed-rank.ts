import { assert } from "../../base/assert.ts";
import { median } from "./median.ts";

/** Their sums of ranks are counted exactly; the counts stay whole numbers of a double. */
const VALUES_MAX = 50;

export interface Estimate {
  /** Median of the means of all pairs of values (Hodges and Lehmann 1963). */
  readonly median: number;
  /** The value lies below `low`, and above `high`, with at most the asked probability each; infinite where so few values cannot say. */
  readonly low: number;
  readonly high: number;
}

/**
 * Where the middle of a symmetric distribution lies, from 1 to 50 independent values of it, with the interval of Wilcoxon's signed-rank
 * test, exact at any size (Hollander and Wolfe, Nonparametric Statistical Methods, section 3.3). `tail` is the probability with which
 * the lower end may err, `highTail` that of the upper end.
 */
export function estimateMiddle(values: readonly number[], tail: number, highTail: number = tail): Estimate {
  const { length } = values;
  assert(length >= 1 && length <= VALUES_MAX, "1 to 50 values", { length });
  for (const one of [tail, highTail]) assert(one > 0 && one < 0.5, "a tail is a probability below a half", { one });
  const means = walshAverages(values);
  const ways = sumsOfRanks(length);
  const [below, above] = [criticalRank(ways, tail * 2 ** length), criticalRank(ways, highTail * 2 ** length)];
  return {
    median: median(means),
    low: means[below - 1] ?? Number.NEGATIVE_INFINITY,
    high: means[means.length - above] ?? Number.POSITIVE_INFINITY,
  };
}

/** The mean of each pair of values, each value with itself included, ascending. */
function walshAverages(values: readonly number[]): Float64Array {
  const means = new Float64Array((values.length * (values.length + 1)) / 2);
  let next = 0;
  for (const [i, a] of values.entries()) for (const b of values.slice(i)) means[next++] = (a + b) / 2;
  return means.sort();
}

/** How many sums of ranks, from 0 on, arise in at most `allowed` ways together. */
function criticalRank(ways: readonly number[], allowed: number): number {
  let sum = 0;
  let rank = 0;
  while (sum + (ways[rank] as number) <= allowed) {
    sum += ways[rank] as number;
    rank++;
  }
  return rank;
}

/** In how many ways signs can be given to the ranks 1 to `count` so that the positive ones add up to the index. */
function sumsOfRanks(count: number): readonly number[] {
  const ways = new Array<number>((count * (count + 1)) / 2 + 1).fill(0);
  ways[0] = 1;
  for (let rank = 1; rank <= count; rank++)
    for (let sum = ways.length - 1; sum >= rank; sum--)
      ways[sum] = (ways[sum] as number) + (ways[sum - rank] as number);
  return ways;
}
