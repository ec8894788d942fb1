/** Data helpers that the charts of several reports share. */
import type { RunEvent } from "../../model/events.ts";
import { OPERATIONS } from "../../model/operations.ts";
import type { Distribution, Samples, SeriesPoint } from "../../model/samples.ts";

/** The period in which a fault was active, in seconds since the start of the run. */
export interface FaultSpan {
  readonly fault: string;
  readonly start: number;
  readonly end: number;
}

/** Each fault from injection to heal, or to `endNs` if it never healed. */
export function faultSpans(events: readonly RunEvent[], endNs: number): readonly FaultSpan[] {
  return events.flatMap((event) => {
    if (event.kind !== "fault-injected") return [];
    const healed = events.find(
      (other) => other.kind === "fault-healed" && other.fault === event.fault && other.atNs >= event.atNs,
    );
    return [{ fault: event.fault, start: event.atNs / 1e9, end: (healed?.atNs ?? endNs) / 1e9 }];
  });
}

/**
 * The series points whose bucket lies entirely within the measured open-loop phases. A partial bucket would look like a
 * dip.
 */
export function completeBuckets({ series, windows, bucketNs }: Samples): readonly SeriesPoint[] {
  const [from, to] = [windows[0]?.startNs ?? 0, windows.at(-1)?.endNs ?? 0];
  return series.filter(({ atNs }) => atNs >= from && atNs + 0.99 * bucketNs <= to);
}

/** The complementary CDF: for each bucket edge, the fraction of operations at or above it. */
export function slowerThan(one: Distribution): { class: string; ms: number; share: number }[] {
  const total = one.counts.reduce((sum, count) => sum + count, 0);
  let left = total;
  return one.counts.flatMap((count, i) => {
    if (count === 0) return [];
    const share = left / total;
    left -= count;
    return [{ class: OPERATIONS[one.class].label, ms: Math.max((one.edgesNs[i] as number) / 1e6, 0.001), share }];
  });
}
