/** Data helpers that the charts of several reports share. */
import type { RunEvent } from "../../model/events.ts";
import { OPERATIONS } from "../../model/operations.ts";
import type { Distribution, Samples, SeriesPoint } from "../../model/samples.ts";

/** The period in which a fault was active. */
export interface FaultSpan {
  readonly name: string;
  readonly members: readonly string[];
  readonly fromNs: number;
  /** When the fault healed; null if it never did. */
  readonly toNs: number | null;
}

export function faultSpans(events: readonly RunEvent[]): readonly FaultSpan[] {
  return events.flatMap((event) => {
    if (event.kind !== "fault-injected") return [];
    const { fault, members, atNs } = event;
    const healed = events.find((each) => each.kind === "fault-healed" && each.fault === fault && each.atNs >= atNs);
    return [{ name: fault, members, fromNs: atNs, toNs: healed?.atNs ?? null }];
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
