/** The Theil-Sen estimator: a line fit that a minority of outliers does not move. */
import { median } from "./median.ts";

/** The slope per step of at least two evenly spaced values: the median slope of all pairs. Takes quadratic time. */
export function theilSenSlope(values: readonly number[]): number {
  return median(values.flatMap((from, i) => values.slice(i + 1).map((to, gap) => (to - from) / (gap + 1))));
}
