import { median } from "./median.ts";
import { studentTails } from "./student-t.ts";

/** Nights on each side of a change, at least. */
const SIDE_MIN = 3;
/** So unlikely must a change be by chance, as Student's t-test sees it. */
const CHANCE_MAX = 1e-4;
/** Candidates may be likelier: a neighbour that is found later can make them clear. */
const CANDIDATE_CHANCE_MAX = 1e-3;
/** 3 %, on the logarithmic scale. */
const SIZE_MIN = Math.log(1.03);
/** Looked at together, in steps of half of it: in a long series a change that was taken back soon drowns. */
const WINDOW = 50;
/** A value is an outlier when it is so many typical differences between neighbours away from the values around it. */
const OUTLIER_DIFFERENCES = 6;

export interface ChangePoint {
  /** The first value after the change, as far as can be told: it lies somewhere near. */
  readonly index: number;
  /** Geometric means since the change before it, and until the one after it. */
  readonly before: number;
  readonly after: number;
  /** Of a difference like this without a change. */
  readonly chance: number;
}

/** How two groups of values differ, on the logarithmic scale. */
interface Difference {
  /** Means of the logarithms. */
  readonly before: number;
  readonly after: number;
  readonly chance: number;
}

/**
 * Where the level of a series of positive values changed for at least 3 values, by at least 3 %. Places are found by E-divisive (Matteson
 * and James, A Nonparametric Approach for Multiple Change Point Analysis, JASA 2014, section 2), in windows and judged by a t-test between
 * neighbouring segments as in Hunter (Fleming et al., ICPE 2023, section 3). Nothing in it is drawn by chance.
 */
export function changePoints(values: readonly number[]): readonly ChangePoint[] {
  const logs = withoutOutliers(values.map(Math.log));
  const places = new Set<number>();
  for (let start = 0; start === 0 || start + WINDOW / 2 < logs.length; start += WINDOW / 2)
    split(logs, start, Math.min(logs.length, start + WINDOW), places);
  return merge(
    logs,
    [...places].sort((a, b) => a - b),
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

/** Adds the best place to cut [from, to) if it may be a change, and those of both parts. */
function split(logs: Float64Array, from: number, to: number, places: Set<number>): void {
  const place = bestCut(logs, from, to);
  if (place === null || compare(logs, from, place, to).chance > CANDIDATE_CHANCE_MAX) return;
  places.add(place);
  split(logs, from, place, places);
  split(logs, place, to, places);
}

/** Where the energy distance of both sides, scaled by their sizes, is largest: O(n^2). */
function bestCut(x: Float64Array, from: number, to: number): number | null {
  const distances = (i: number, start: number, end: number): number => {
    let sum = 0;
    for (let k = start; k < end; k++) sum += Math.abs((x[i] as number) - (x[k] as number));
    return sum;
  };
  let [left, right, across] = [0, 0, 0];
  for (let i = from; i < to; i++) right += distances(i, i + 1, to);
  let best: { readonly place: number; readonly distance: number } | null = null;
  for (let place = from + 1; place <= to - SIDE_MIN; place++) {
    const before = distances(place - 1, from, place - 1);
    const after = distances(place - 1, place, to);
    left += before;
    right -= after;
    across += after - before;
    const [n, m] = [place - from, to - place];
    if (n < SIDE_MIN) continue;
    const distance = (2 * across - (2 * m * left) / (n - 1) - (2 * n * right) / (m - 1)) / (n + m);
    if (best === null || distance > best.distance) best = { place, distance };
  }
  return best === null ? null : best.place;
}

/** Takes the least certain place out until every one that is left is a change between its neighbours. */
function merge(logs: Float64Array, candidates: readonly number[]): readonly ChangePoint[] {
  const places = [...candidates];
  for (;;) {
    const changes = places.map((index, i) => ({
      index,
      ...compare(logs, places[i - 1] ?? 0, index, places[i + 1] ?? logs.length),
    }));
    const doubtful = changes.filter(
      ({ chance, before, after }) => chance > CHANCE_MAX || Math.abs(after - before) < SIZE_MIN,
    );
    if (doubtful.length === 0)
      return changes.map((one) => ({ ...one, before: Math.exp(one.before), after: Math.exp(one.after) }));
    const worst = doubtful.reduce((a, b) => (b.chance > a.chance ? b : a));
    places.splice(places.indexOf(worst.index), 1);
  }
}

function compare(logs: Float64Array, from: number, place: number, to: number): Difference {
  return differenceOf(logs.subarray(from, place), logs.subarray(place, to));
}

/** Student's t-test of two groups of logarithms that share one variance; at least 3 values together. */
export function differenceOf(before: Float64Array, after: Float64Array): Difference {
  const [a, b] = [meanOf(before), meanOf(after)];
  const degrees = before.length + after.length - 2;
  const variance = (squaresFrom(before, a) + squaresFrom(after, b)) / degrees;
  const error = Math.sqrt(variance * (1 / before.length + 1 / after.length));
  return { before: a, after: b, chance: a === b ? 1 : studentTails((b - a) / error, degrees) };
}

function meanOf(values: Float64Array): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

function squaresFrom(values: Float64Array, mean: number): number {
  return values.reduce((sum, value) => sum + (value - mean) ** 2, 0);
}
