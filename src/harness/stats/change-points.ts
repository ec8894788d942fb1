/** Change-point detection for the history of a metric. */
import { mean, sumOfSquares } from "../../base/sum.ts";
import { median } from "./median.ts";
import { studentPValue } from "./student-t.ts";

/** The minimum number of values on each side of a change point. */
const SIDE_MIN = 3;
/** The maximum p-value of a change point, by Student's t-test. */
const P_VALUE_MAX = 1e-4;
/** The looser p-value for candidates, because a neighbouring change point that is found later can sharpen them. */
const CANDIDATE_P_VALUE_MAX = 1e-3;
/** The minimum size of a change, 3 %, as a logarithm. */
const SIZE_MIN = Math.log(1.03);
/** The series is searched in half-overlapping windows of this size, because a brief change is lost in a long series. */
const WINDOW = 50;
/**
 * A value is an outlier if it is further from its local median than this many median differences between neighbours.
 */
const OUTLIER_DIFFERENCES = 6;

export interface ChangePoint {
  /** The estimated index of the first value after the change. */
  readonly index: number;
  /** The geometric means of the segments before and after the change point. */
  readonly before: number;
  readonly after: number;
  /** The p-value of the difference between those segments. */
  readonly pValue: number;
}

/** How two groups of values differ, on the logarithmic scale. */
interface Difference {
  /** The means of the logarithms in each group. */
  readonly before: number;
  readonly after: number;
  readonly pValue: number;
}

/**
 * Finds where a series of positive values changed its level by at least 3 %, for at least 3 values. Candidates come
 * from E-divisive (Matteson and James, A Nonparametric Approach for Multiple Change Point Analysis, JASA 2014, section
 * 2), applied in windows, and are confirmed by a t-test between neighbouring segments as in Hunter (Fleming et al.,
 * ICPE 2023, section 3). The result is deterministic.
 */
export function changePoints(values: readonly number[]): readonly ChangePoint[] {
  const logs = withoutOutliers(values.map(Math.log));
  const positions = new Set<number>();
  for (let start = 0; start === 0 || start + WINDOW / 2 < logs.length; start += WINDOW / 2)
    split(logs, start, Math.min(logs.length, start + WINDOW), positions);
  return merge(
    logs,
    [...positions].sort((a, b) => a - b),
  );
}

/**
 * Replaces each outlier by the median of the five values around it (a Hampel filter). One outlier would otherwise
 * inflate the t-test's variance enough to hide any step. A level that holds for three values is its own median.
 */
function withoutOutliers(logs: readonly number[]): Float64Array {
  const width = 2 * SIDE_MIN - 1;
  if (logs.length < width) return Float64Array.from(logs);
  const limit = OUTLIER_DIFFERENCES * median(logs.slice(1).map((log, i) => Math.abs(log - (logs[i] as number))));
  return Float64Array.from(logs, (log, i) => {
    const start = Math.max(0, Math.min(i - SIDE_MIN + 1, logs.length - width));
    const around = median(logs.slice(start, start + width));
    return Math.abs(log - around) > limit ? around : log;
  });
}

/** Adds the best split of [from, to) to the candidates if it is significant, and recurses into both halves. */
function split(logs: Float64Array, from: number, to: number, positions: Set<number>): void {
  const position = bestCut(logs, from, to);
  if (position === null || compare(logs, from, position, to).pValue > CANDIDATE_P_VALUE_MAX) return;
  positions.add(position);
  split(logs, from, position, positions);
  split(logs, position, to, positions);
}

/** The split that maximizes the energy distance between both sides, weighted by their sizes. Takes O(n^2) time. */
function bestCut(x: Float64Array, from: number, to: number): number | null {
  const distances = (i: number, start: number, end: number): number => {
    let sum = 0;
    for (let k = start; k < end; k++) sum += Math.abs((x[i] as number) - (x[k] as number));
    return sum;
  };
  let [left, right, across] = [0, 0, 0];
  for (let i = from; i < to; i++) right += distances(i, i + 1, to);
  let best: { readonly position: number; readonly distance: number } | null = null;
  for (let position = from + 1; position <= to - SIDE_MIN; position++) {
    const before = distances(position - 1, from, position - 1);
    const after = distances(position - 1, position, to);
    left += before;
    right -= after;
    across += after - before;
    const [n, m] = [position - from, to - position];
    if (n < SIDE_MIN) continue;
    const distance = (2 * across - (2 * m * left) / (n - 1) - (2 * n * right) / (m - 1)) / (n + m);
    if (best === null || distance > best.distance) best = { position, distance };
  }
  return best === null ? null : best.position;
}

/** Removes the least significant candidate until every remaining one is a significant change between its neighbours. */
function merge(logs: Float64Array, candidates: readonly number[]): readonly ChangePoint[] {
  const positions = [...candidates];
  for (;;) {
    const changes = positions.map((index, i) => ({
      index,
      ...compare(logs, positions[i - 1] ?? 0, index, positions[i + 1] ?? logs.length),
    }));
    const doubtful = changes.filter(
      ({ pValue, before, after }) => pValue > P_VALUE_MAX || Math.abs(after - before) < SIZE_MIN,
    );
    if (doubtful.length === 0)
      return changes.map((one) => ({ ...one, before: Math.exp(one.before), after: Math.exp(one.after) }));
    const worst = doubtful.reduce((a, b) => (b.pValue > a.pValue ? b : a));
    positions.splice(positions.indexOf(worst.index), 1);
  }
}

function compare(logs: Float64Array, from: number, position: number, to: number): Difference {
  return differenceOf(logs.subarray(from, position), logs.subarray(position, to));
}

/** Student's t-test with pooled variance on two groups of logarithms, which must have at least 3 values together. */
export function differenceOf(before: Float64Array, after: Float64Array): Difference {
  const [a, b] = [mean(before), mean(after)];
  const degrees = before.length + after.length - 2;
  const variance = (sumOfSquares(before) + sumOfSquares(after)) / degrees;
  const error = Math.sqrt(variance * (1 / before.length + 1 / after.length));
  return { before: a, after: b, pValue: a === b ? 1 : studentPValue((b - a) / error, degrees) };
}
