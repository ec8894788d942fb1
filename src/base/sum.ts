/** The sum of a list of numbers, and the statistics that are sums. */

type Numbers = readonly number[] | Float64Array;

export function sum(values: Numbers): number {
  let total = 0;
  for (const value of values) total += value;
  return total;
}

/** NaN for an empty list. */
export function mean(values: Numbers): number {
  return sum(values) / values.length;
}

/** The sum of the squared deviations from the mean. */
export function sumOfSquares(values: Numbers): number {
  const centre = mean(values);
  let total = 0;
  for (const value of values) total += (value - centre) ** 2;
  return total;
}

/** The sample variance, or 0 for a single value. */
export function variance(values: Numbers): number {
  return sumOfSquares(values) / Math.max(1, values.length - 1);
}
