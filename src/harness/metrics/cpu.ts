/** The CPU time and memory that members used in an interval. */
import type { IntervalSummary } from "../model/samples.ts";
import type { Side } from "../model/sides.ts";
import type { Interval, Span } from "./intervals.ts";
import { SpanSet } from "./span-set.ts";

/**
 * Cumulative CPU time (user and system) and current memory, read at each interval boundary. Between two boundaries, one
 * reading without CPU times has the peak memory, and one more for each member has its own.
 */
export interface CpuReading {
  /** The time of the reading. At an interval boundary, it is exactly the time of the boundary's event. */
  readonly atNs: number;
  /** CPU seconds of each member's process; null if the member did not report them. */
  readonly members: Readonly<Record<string, number | null>>;
  /**
   * What the OS reported at the very instant, in ticks of 10 ms. It stands in for `members` where a fault has kept a
   * member from responding. It includes the member's child processes, so the two are never subtracted from each other.
   */
  readonly processes?: Readonly<Record<string, { readonly process: string; readonly cpuSeconds: number }>>;
  /** The resident set of each member that reported one. */
  readonly residentBytes?: readonly number[];
  /** Resident sets by member. The split of the memory metric comes from these, so that the two agree. */
  readonly residentOf?: Readonly<Record<string, number>>;
  /** Number of member starts so far. A restart resets the member's CPU counter. */
  readonly starts?: number;
  /** CPU time of the load generator's process. */
  readonly clientMicros: number;
}

export type MemoryReading = Pick<CpuReading, "atNs" | "residentBytes" | "residentOf">;

interface CpuUsed {
  /** The CPU time of all members. Null if a member reported none, or if one was started or removed during the span. */
  readonly serverMicros: number | null;
  readonly clientMicros: number;
}

/** The CPU time used in all the spans together; null if there is no reading at one of their boundaries. */
export function cpuIn(spans: readonly Span[], readings: readonly CpuReading[]): CpuUsed | null {
  let serverMicros: number | null = 0;
  let clientMicros = 0;
  // Reversed, so that the first reading of each instant is kept.
  const byTime = new Map(readings.toReversed().map((reading) => [reading.atNs, reading]));
  for (const { startNs, endNs } of spans) {
    const start = byTime.get(startNs);
    const end = byTime.get(endNs);
    if (start === undefined || end === undefined) return null;
    const server = start.starts === end.starts ? cpuMicrosBetween(start, end) : null;
    serverMicros = serverMicros === null || server === null ? null : serverMicros + server;
    clientMicros += end.clientMicros - start.clientMicros;
  }
  return spans.length === 0 ? null : { serverMicros, clientMicros };
}

function cpuMicrosBetween(start: CpuReading, end: CpuReading): number | null {
  const before = { ...start.members };
  const after = { ...end.members };
  for (const [member, first] of Object.entries(start.processes ?? {})) {
    const last = end.processes?.[member];
    if (last?.process !== first.process || (before[member] !== null && after[member] !== null)) continue;
    before[member] = first.cpuSeconds;
    after[member] = last.cpuSeconds;
  }
  return membersCpuMicros(before, after);
}

/** The largest resident set in the spans, their ends included; null when no member reported one. */
export function memoryIn(
  spans: readonly Span[],
  readings: readonly MemoryReading[],
): NonNullable<IntervalSummary["memory"]> | null {
  const sizes = readingsIn(spans, readings).flatMap(({ residentBytes = [] }) => residentBytes);
  return sizes.length === 0 ? null : { peakBytes: sizes.reduce((a, b) => Math.max(a, b)), readings: sizes.length };
}

/** Each member's largest resident set in the spans, their ends included. */
export function memberPeaksIn(
  spans: readonly Span[],
  readings: readonly MemoryReading[],
): NonNullable<IntervalSummary["memberPeaks"]> {
  const peaks = new Map<string, number>();
  for (const { residentOf = {} } of readingsIn(spans, readings))
    for (const [member, bytes] of Object.entries(residentOf))
      peaks.set(member, Math.max(bytes, peaks.get(member) ?? 0));
  return [...peaks].map(([member, bytes]) => ({ member, bytes }));
}

/** The largest resident set of any member while it was on the side. Empty if there is no reading of that. */
export function sidePeakIn(
  side: Side,
  intervals: readonly Interval[],
  readings: readonly MemoryReading[],
): { readonly peakBytes?: number } {
  const sizes = [...new Set(intervals.flatMap(({ split }) => split?.[side] ?? []))].flatMap((name) => {
    const own = intervals.filter(({ split }) => split?.[side].includes(name));
    return memberPeaksIn(own, readings).flatMap(({ member, bytes }) => (member === name ? bytes : []));
  });
  return sizes.length === 0 ? {} : { peakBytes: Math.max(...sizes) };
}

function readingsIn(spans: readonly Span[], readings: readonly MemoryReading[]): readonly MemoryReading[] {
  const measured = new SpanSet(spans);
  return readings.filter(({ atNs }) => measured.touches(atNs - 1, atNs));
}

/** The CPU time of all members between two readings; null if one has no value or was restarted. */
export function membersCpuMicros(before: CpuReading["members"], after: CpuReading["members"]): number | null {
  let seconds = 0;
  for (const member of Object.keys({ ...before, ...after })) {
    const [start, end] = [before[member] ?? null, after[member] ?? null];
    if (end === null || start === null || end < start) return null;
    seconds += end - start;
  }
  return seconds * 1e6;
}
