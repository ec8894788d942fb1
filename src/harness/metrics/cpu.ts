/** The CPU time and memory that members used in an interval. */
import type { IntervalSummary } from "../model/samples.ts";
import type { Span } from "./intervals.ts";

/** CPU used so far, user and system, and memory in use: read at each stretch boundary and periodically in between. */
export interface CpuReading {
  /** At a boundary, exactly the time of its event. */
  readonly atNs: number;
  /** Seconds of each member's process; null where it did not say. */
  readonly members: Readonly<Record<string, number | null>>;
  /** The resident set of each member that reported one. */
  readonly residentBytes?: readonly number[];
  /** How often a member had been started since the launch. */
  readonly starts?: number;
  /** Of the load generator's process. */
  readonly clientMicros: number;
}

export interface CpuUsed {
  /** Null where a member did not say, or one was started or left in between. */
  readonly serverMicros: number | null;
  readonly clientMicros: number;
}

/** What was used in the spans together; null where one of their ends was not read. */
export function cpuIn(spans: readonly Span[], readings: readonly CpuReading[]): CpuUsed | null {
  let serverMicros: number | null = 0;
  let clientMicros = 0;
  for (const { startNs, endNs } of spans) {
    const start = readings.find(({ atNs }) => atNs === startNs);
    const end = readings.find(({ atNs }) => atNs === endNs);
    if (start === undefined || end === undefined) return null;
    const server = start.starts === end.starts ? membersBetween(start.members, end.members) : null;
    serverMicros = serverMicros === null || server === null ? null : serverMicros + server;
    clientMicros += end.clientMicros - start.clientMicros;
  }
  return spans.length === 0 ? null : { serverMicros, clientMicros };
}

/** The largest resident set in the spans, their ends included; null when no member reported one. */
export function memoryIn(
  spans: readonly Span[],
  readings: readonly CpuReading[],
): NonNullable<IntervalSummary["memory"]> | null {
  const sizes = readings
    .filter(({ atNs }) => spans.some(({ startNs, endNs }) => atNs >= startNs && atNs <= endNs))
    .flatMap(({ residentBytes = [] }) => residentBytes);
  return sizes.length === 0 ? null : { peakBytes: sizes.reduce((a, b) => Math.max(a, b)), readings: sizes.length };
}

function membersBetween(before: CpuReading["members"], after: CpuReading["members"]): number | null {
  let seconds = 0;
  for (const member of Object.keys({ ...before, ...after })) {
    const [start, end] = [before[member] ?? null, after[member] ?? null];
    if (end === null || start === null || end < start) return null;
    seconds += end - start;
  }
  return seconds * 1e6;
}
