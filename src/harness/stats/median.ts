/** The median, and the line fit that is built on it. A minority of outliers moves neither. */
import { assert } from "../../base/assert.ts";

/** The middle value, or the mean of the two middle values. `values` must not be empty, and is left unchanged. */
export function median(values: ArrayLike<number>): number {
  assert(values.length > 0, "a median needs at least one value");
  const sorted = new Float64Array(values).sort();
  return ((sorted[(sorted.length - 1) >> 1] as number) + (sorted[sorted.length >> 1] as number)) / 2;
}

/** The Theil-Sen slope per step of two or more evenly spaced values: the median over all pairs, in quadratic time. */
export function theilSenSlope(values: readonly number[]): number {
  const slopes: number[] = [];
  for (let from = 0; from < values.length; from++)
    for (let to = from + 1; to < values.length; to++)
      slopes.push(((values[to] as number) - (values[from] as number)) / (to - from));
  return median(slopes);
}
