import type { Span } from "./stretches.ts";

/** CPU that had been used, user and system, where time is cut. */
export interface CpuReading {
  /** Of the event that cuts it. */
  readonly atNs: number;
  /** Seconds of each member's process; null where it did not say. */
  readonly members: Readonly<Record<string, number | null>>;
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

function membersBetween(before: CpuReading["members"], after: CpuReading["members"]): number | null {
  let seconds = 0;
  for (const member of Object.keys({ ...before, ...after })) {
    const [start, end] = [before[member] ?? null, after[member] ?? null];
    if (end === null || start === null || end < start) return null;
    seconds += end - start;
  }
  return seconds * 1e6;
}
