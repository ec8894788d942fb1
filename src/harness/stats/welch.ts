/** The mean of a few independent values with its confidence interval, and Welch's test between two such samples. */
import { mean, variance } from "../../base/sum.ts";
import { studentPValue } from "./student-t.ts";

/** Half the width of Student's confidence interval with the two-sided error probability `alpha`. Null for one value. */
export function meanMargin(values: readonly number[], alpha: number): number | null {
  if (values.length < 2) return null;
  let [low, high] = [0, 1e6];
  while (high - low > 1e-6) {
    const t = (low + high) / 2;
    if (studentPValue(t, values.length - 1) > alpha) low = t;
    else high = t;
  }
  return high * Math.sqrt(variance(values) / values.length);
}

/**
 * The two-sided p-value for equal means of two samples with at least two values each. A sample's standard deviation
 * counts as at least `deviationMin`, which must be above 0: a few rounded values can agree by chance.
 */
export function welchPValue(a: readonly number[], b: readonly number[], deviationMin: number): number {
  const errorOf = (values: readonly number[]): number => Math.max(variance(values), deviationMin ** 2) / values.length;
  const [ofA, ofB] = [errorOf(a), errorOf(b)];
  const degrees = (ofA + ofB) ** 2 / (ofA ** 2 / (a.length - 1) + ofB ** 2 / (b.length - 1));
  return studentPValue((mean(a) - mean(b)) / Math.sqrt(ofA + ofB), degrees);
}
