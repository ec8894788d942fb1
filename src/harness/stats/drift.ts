/** Estimates how fast a series rises, with a confidence interval that allows for correlated noise. */
import { sum } from "../../base/sum.ts";
import { median } from "./median.ts";

/** Each series is reduced to this many levels, so it needs at least as many points. */
export const DRIFT_BATCHES = 10;
/** Student's t for 95 % and the nine changes of one series. With more series it errs on the wide side. */
const CRITICAL_T = 2.306;
/** The number of changes at the end of a series that show whether it has levelled off. */
const FINAL_CHANGES = 3;

interface Point {
  readonly x: number;
  readonly y: number;
}

/** A slope with the ends of its 95 % confidence interval. */
interface Drift {
  readonly slope: number;
  readonly low: number;
  readonly high: number;
  /** The first and the last level of the last series. */
  readonly from: number;
  readonly to: number;
}

/**
 * The common slope of one or more series, each sorted by x and with at least `DRIFT_BATCHES` points.
 *
 * The medians of consecutive batches remove sawteeth and spikes. The slope is their mean change, and its error is that
 * of a random walk's drift. Least squares would assume that noise is forgotten, and so take one step, or a heap that
 * wanders, for a certain trend. The interval also covers the final slope, so a plateau is never certain growth.
 */
export function driftOf(series: readonly (readonly Point[])[]): Drift {
  const levels = series.map(batchMedians);
  const changes = levels.flatMap(changesOf);
  const slope = slopeOf(changes);
  const variance = sum(changes.map(({ x, y }) => (y - slope * x) ** 2)) / (changes.length - 1);
  const margin = (CRITICAL_T * Math.sqrt(variance * changes.length)) / sum(changes.map(({ x }) => x));
  const finalSlope = slopeOf(levels.flatMap((own) => changesOf(own).slice(-FINAL_CHANGES)));
  const latest = levels.at(-1) as readonly Point[];
  return {
    slope,
    low: Math.min(slope - margin, finalSlope),
    high: Math.max(slope + margin, finalSlope),
    from: (latest[0] as Point).y,
    to: (latest.at(-1) as Point).y,
  };
}

function batchMedians(points: readonly Point[]): readonly Point[] {
  const edge = (i: number): number => Math.round((i * points.length) / DRIFT_BATCHES);
  return Array.from({ length: DRIFT_BATCHES }, (_, i) => {
    const batch = points.slice(edge(i), edge(i + 1));
    return { x: median(batch.map(({ x }) => x)), y: median(batch.map(({ y }) => y)) };
  });
}

function changesOf(levels: readonly Point[]): readonly Point[] {
  return levels.slice(1).map(({ x, y }, i) => ({ x: x - (levels[i] as Point).x, y: y - (levels[i] as Point).y }));
}

function slopeOf(changes: readonly Point[]): number {
  return sum(changes.map(({ y }) => y)) / sum(changes.map(({ x }) => x));
}
