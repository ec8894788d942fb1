/** A confidence interval for the mean of an autocorrelated series, from the means of consecutive batches of it. */
import { mean, sumOfSquares } from "../../base/sum.ts";

/** Few, long batches are closer to independent than many short ones. */
export const BATCHES_MAX = 8;
/**
 * Student's t for a two-sided level of 0.1 %, by the number of batches. It is strict because a report tests many
 * metrics at once.
 */
const CRITICAL_T: Readonly<Record<number, number>> = { 4: 12.92, 5: 8.61, 6: 6.87, 7: 5.96, 8: 5.41 };
/** So few batches cannot rule out this much correlation between them. It halves their effective number. */
const CORRELATION_MIN = 1 / 3;

/**
 * Half the width of the interval, for up to `BATCHES_MAX` batch means in time order; null if there are fewer than four.
 * What correlation is left between neighbours reduces the effective number of batches as in an AR(1) process.
 */
export function batchMeansMargin(batches: readonly number[]): number | null {
  const count = batches.length;
  const critical = CRITICAL_T[count];
  if (critical === undefined) return null;
  const centre = mean(batches);
  const deviations = batches.map((value) => value - centre);
  const squares = sumOfSquares(batches);
  const products = deviations.slice(1).reduce((sum, deviation, i) => sum + deviation * (deviations[i] as number), 0);
  // The sample autocorrelation is too low by about 1/n.
  const correlation = Math.max(CORRELATION_MIN, squares === 0 ? 0 : products / squares + 1 / count);
  const effective = Math.max(1, (count * (1 - correlation)) / (1 + correlation));
  return critical * Math.sqrt(squares / (count - 1) / effective);
}
