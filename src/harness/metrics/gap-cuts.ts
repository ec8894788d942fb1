/** Decides how much of a gap between two successes counts in intervals that a further fault follows. */
import { partitionPoint } from "../../base/partition-point.ts";
import { LONG_WAIT_MIN_NS, longWaitNs } from "../model/long-wait.ts";
import type { Interval, Span } from "./intervals.ts";
import type { Division } from "./periods.ts";

/** The time between two successes. It is idle, and no outage, if no request failed, was dropped or waited long. */
export interface Gap extends Span {
  readonly isIdle: boolean;
  /** When its first failure ended, and since when a request was waiting in it. Absent if there was none. */
  readonly failedNs?: number | undefined;
  readonly waitingSinceNs?: number | undefined;
}

/** The part of a gap before `endNs`. Until it fails, a request that is in flight then has only waited. */
export function gapBefore(gap: Gap, endNs: number): Gap {
  const { startNs, failedNs = Infinity, waitingSinceNs = Infinity } = gap;
  const hasWaitedLong = endNs - Math.max(startNs, waitingSinceNs) >= longWaitNs(endNs - startNs);
  return { ...gap, endNs, isIdle: gap.isIdle || (failedNs > endNs && !hasWaitedLong) };
}

/**
 * Whether the part of a gap before a fault shows that the outage is not only that fault's. One failure does not: a
 * member that an earlier fault has disabled refuses requests between any two successes of the others.
 */
export function isUnderWay({ isIdle, startNs, endNs }: Gap): boolean {
  return !isIdle && endNs - startNs >= LONG_WAIT_MIN_NS;
}

/**
 * The part of a gap that lies in a span which it overlaps. The last success is always a moment before the fault that
 * causes an outage, and that moment is kept, so that the outage has the same length wherever it is stated.
 */
export function gapWithin(gap: Gap, span: Span): Gap {
  const startNs = span.startNs - gap.startNs < LONG_WAIT_MIN_NS ? gap.startNs : span.startNs;
  return { ...gap, startNs, endNs: Math.min(gap.endNs, span.endNs) };
}

/** The first injection at or after the instant; Infinity if there is none. */
export function nextInjectionNs({ injectionsNs }: Division, fromNs: number): number {
  return injectionsNs[partitionPoint(injectionsNs, (atNs) => atNs < fromNs)] ?? Infinity;
}

/** Intervals that are summarized together. */
export class GapCuts {
  readonly #intervals: readonly Interval[];
  readonly #division: Division;

  /** `intervals` are some of the division's, sorted by time. */
  constructor(intervals: readonly Interval[], division: Division) {
    this.#intervals = intervals;
    this.#division = division;
  }

  /** The longest part of the gap that counts in one of the intervals. It is `gap` itself if all of it counts. */
  partOf(gap: Gap): Gap {
    let longest: Gap | undefined;
    for (const interval of this.#overlapping(gap)) {
      const part = this.#partIn(gap, interval);
      if (part === gap) return gap;
      longest ??= part;
    }
    return longest ?? gap;
  }

  /** The latest first. */
  *#overlapping({ startNs, endNs }: Span): Generator<Interval> {
    for (let i = partitionPoint(this.#intervals, (one) => one.startNs < endNs) - 1; i >= 0; i--) {
      const interval = this.#intervals[i] as Interval;
      if (interval.endNs <= startNs) return;
      yield interval;
    }
  }

  /**
   * A gap counts only up to the next fault, which may also come a moment after the interval, at the start of the next
   * phase. An outage that was under way by then is cut only in an interval without faults that ends at that fault.
   * Otherwise a further fault, even a mere delay, would let a store pass that never gets over the first.
   */
  #partIn(gap: Gap, interval: Interval): Gap {
    const division = this.#division;
    const faultNs = nextInjectionNs(division, interval.endNs);
    if (faultNs >= gap.endNs) return gap;
    const before = gapBefore(gap, faultNs);
    const endsAtFault = division.intervals[division.latestAt(faultNs - 1)]?.startNs === interval.startNs;
    return isUnderWay(before) && (interval.faults.length > 0 || !endsAtFault) ? gap : before;
  }
}
