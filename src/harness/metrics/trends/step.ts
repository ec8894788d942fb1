/**
 * Tests a suspected step with all the values on both of its sides. A short baseline says little about a metric's noise,
 * but the values after the step say more with every suite run. A simulation in the tests calibrates the numbers.
 */
import { mean, sumOfSquares } from "../../../base/sum.ts";
import { median } from "../../stats/median.ts";

/** One value of a metric. `cost` is its logarithm, negated if higher is better, so that a higher cost is worse. */
export interface Point {
  readonly index: number;
  readonly cost: number;
  /** Whether it has a caveat, and so is shown with `~`. */
  readonly isMarked: boolean;
}

/** Number of the latest values that must all be nearer to the new level than to the baseline. */
export const STEP_RUNS = 5;
/** Number of values after which a level is no longer taken for a second mode that the baseline has shown too. */
const LASTING_RUNS = 10;
/** A few values may agree by luck, so their deviation counts as at least this. */
const DEVIATION_MIN = 0.016;
/**
 * The t statistic that confirms a step is `base` plus `perDeviation` times the deviation, up to `max`. It is far above
 * Student's, because values are correlated and tested many times. It rises with the noise, because a baseline that was
 * low by luck keeps a noisy metric's false alarm unresolved for longest.
 */
const SCORE = { base: 5, perDeviation: 270, max: 20 } as const;

/**
 * The t statistic of a step from the values `before` to the higher ones `after`; null unless it confirms the
 * step. The tenth of the values that is furthest from its side's median is left out, so that an outlier hides nothing.
 */
export function stepScore(before: readonly Point[], after: readonly Point[]): number | null {
  const from = median(costsOf(before));
  const to = median(costsOf(after));
  const reach = (to - from) / 2;
  const hasStepped = ({ cost }: Point): boolean => cost - from > reach;
  if (!after.slice(-STEP_RUNS).every(hasStepped)) return null;
  if (after.filter((point) => !hasStepped(point)).length > after.length / 10) return null;
  if (after.length < LASTING_RUNS && before.some(({ cost }) => Math.abs(cost - to) < reach)) return null;

  const kept = [
    ...before.map((point) => ({ point, isAfter: false, distance: Math.abs(point.cost - from) })),
    ...after.map((point) => ({ point, isAfter: true, distance: Math.abs(point.cost - to) })),
  ]
    .sort((a, b) => a.distance - b.distance)
    .slice(0, -Math.ceil((before.length + after.length) / 10));
  const earlier = costsOf(kept.flatMap(({ point, isAfter }) => (isAfter ? [] : [point])));
  const later = costsOf(kept.flatMap(({ point, isAfter }) => (isAfter ? [point] : [])));
  if (earlier.length === 0 || later.length === 0) return null;
  const squares = sumOfSquares(earlier) + sumOfSquares(later);
  // Values that are closer to a line than to two levels are a drift or a wave.
  if (squaresAroundLine(kept.map(({ point }) => point)) < squares) return null;

  const deviation = Math.max(DEVIATION_MIN, Math.sqrt(squares / (kept.length - 2)));
  const score = (mean(later) - mean(earlier)) / (deviation * Math.sqrt(1 / before.length + 1 / after.length));
  return score > scoreNeeded(deviation) ? score : null;
}

/** The size of a step that just reaches the score which confirms it, with these numbers of values on its sides. */
export function stepSizeNeeded(measuredDeviation: number, before: number, after: number): number {
  const deviation = Math.max(DEVIATION_MIN, measuredDeviation);
  return scoreNeeded(deviation) * deviation * Math.sqrt(1 / before + 1 / after);
}

function scoreNeeded(deviation: number): number {
  return Math.min(SCORE.max, SCORE.base + SCORE.perDeviation * deviation);
}

export function costsOf(points: readonly Point[]): number[] {
  return points.map(({ cost }) => cost);
}

/** The sum of the squared residuals of the least-squares line. */
function squaresAroundLine(points: readonly Point[]): number {
  const indexes = points.map(({ index }) => index);
  const middle = mean(indexes);
  const product = points.reduce((sum, { index, cost }) => sum + (index - middle) * cost, 0);
  return sumOfSquares(costsOf(points)) - product ** 2 / sumOfSquares(indexes);
}
