/** Decides which figures of the read-modes benchmark may describe a stalled or overloaded host instead of the store. */
import { WINDOW_NS } from "../../host/stall-meter.ts";
import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { Samples } from "../../model/samples.ts";
import { MARK } from "../../report/text/indicative.ts";

export const FIGURES = ["p50", "p99", "answered", "pause", "stale", "outdated"] as const;
export type Figure = (typeof FIGURES)[number];

export interface Marks {
  /** Those of "p50" and "p99" that the load generator's scheduling delay may have changed. */
  readonly indicative: readonly string[];
  /** The figures that a stalled or overloaded host may have changed. */
  readonly disturbed: readonly Figure[];
}

/** If stalls cover this share of a measurement, the time between them is unlikely to have been quiet either. */
export const DISTURBED_SHARE = 0.25;

/** When the host stalled or had no CPU to spare. */
export interface Disturbances {
  readonly all: SpanSet;
  /**
   * Those that count towards `DISTURBED_SHARE`. One that began before the measurement and ended in its first window
   * does not: it may only reflect the preceding closed loops, which overload the host on purpose.
   */
  readonly certain: SpanSet;
}

/** The disturbances from `fromNs` on. A stall counts for twice its length, because it leaves a backlog. */
export function disturbancesOf({ starvation = [], cpuSaturation = [] }: Samples, fromNs: number): Disturbances {
  const clip = ({ startNs, endNs }: Span): Span => ({ startNs: Math.max(startNs, fromNs), endNs });
  const double = ({ startNs, endNs }: Span): Span => ({ startNs, endNs: endNs + (endNs - startNs) });
  const spansWhere = (counts: (span: Span) => boolean): SpanSet =>
    new SpanSet([...starvation.filter(counts).map(clip).map(double), ...cpuSaturation.filter(counts).map(clip)]);
  return {
    all: spansWhere(({ endNs }) => endNs > fromNs),
    certain: spansWhere(({ startNs, endNs }) => startNs >= fromNs || endNs > fromNs + WINDOW_NS),
  };
}

export function hasMark({ indicative, disturbed }: Marks, figure: Figure): boolean {
  return indicative.includes(figure) || disturbed.includes(figure);
}

/** The text of a figure, after its mark if it has one. */
export function withMark(marks: Marks, figure: Figure, text: string): string {
  return hasMark(marks, figure) ? MARK + text : text;
}
