/** Derives from the records of one application who held its lock or leadership when, and how long failovers took. */

import type { AppRecord, AppRecordOf } from "../model/app-checks.ts";
import type { RunEvent } from "../model/events.ts";
import { type FaultSpan, faultSpans } from "../model/fault-spans.ts";
import type { Span } from "./intervals.ts";
import { SpanSet } from "./span-set.ts";

/** The time for which one instance said that it was the holder. */
export interface Hold extends Span {
  readonly acquired: AppRecordOf<"acquired">;
  /** The record that ended it: a line, an exit, dropped output or the end of the run. */
  readonly end: AppRecord;
  /** Its parts in which the instance was not frozen. */
  readonly acting: readonly Span[];
}

/** The holds in order of their start. */
export function holdsOf(records: readonly AppRecord[]): readonly Hold[] {
  const holds: Hold[] = [];
  const open = new Map<string, AppRecordOf<"acquired">>();
  const pauses = pausesOf(records);
  const close = (instance: string, end: AppRecord): void => {
    const acquired = open.get(instance);
    if (acquired === undefined) return;
    open.delete(instance);
    const span = { startNs: acquired.atNs, endNs: end.atNs };
    holds.push({ ...span, acquired, end, acting: new SpanSet(pauses.get(instance) ?? []).gapsIn(span) });
  };
  for (const record of records) {
    if (record.kind === "ended") for (const instance of [...open.keys()]) close(instance, record);
    if (
      record.kind === "released" ||
      record.kind === "exited" ||
      record.kind === "dropped" ||
      record.kind === "acquired"
    )
      close(record.instance, record);
    if (record.kind === "acquired") open.set(record.instance, record);
  }
  return holds.sort((a, b) => a.startNs - b.startNs);
}

/** The times in which each instance was frozen. */
export function pausesOf(records: readonly AppRecord[]): ReadonlyMap<string, readonly Span[]> {
  const pauses = new Map<string, { startNs: number; endNs: number }[]>();
  for (const record of records) {
    if (record.kind !== "paused" && record.kind !== "resumed" && record.kind !== "exited") continue;
    const own = pauses.get(record.instance) ?? [];
    pauses.set(record.instance, own);
    const last = own.at(-1);
    if (last?.endNs === Number.POSITIVE_INFINITY) last.endNs = record.kind === "paused" ? last.endNs : record.atNs;
    else if (record.kind === "paused") own.push({ startNs: record.atNs, endNs: Number.POSITIVE_INFINITY });
  }
  return pauses;
}

/** Each fault from its injection until it healed, which may be never. */
export function faultTimes(events: readonly RunEvent[]): readonly (Span & Pick<FaultSpan, "name" | "members">)[] {
  return faultSpans(events).map(({ name, members, fromNs, toNs }) => ({
    name,
    members,
    startNs: fromNs,
    endNs: toNs ?? Number.POSITIVE_INFINITY,
  }));
}

/**
 * The duration of each failover in ns: until the next hold began, from the fault that cost the holder its hold, or
 * else from the end of that hold. Empty if output was dropped.
 */
export function failoversOf(records: readonly AppRecord[], events: readonly RunEvent[]): readonly number[] {
  if (records.some(({ kind }) => kind === "dropped")) return [];
  const holds = holdsOf(records);
  const faults = faultTimes(events);
  return holds.slice(1).map((next, i) => {
    const { startNs, endNs, acquired } = holds[i] as Hold;
    const lostNs = Math.min(endNs, next.startNs);
    const active = faults.filter(
      (fault) => fault.startNs > startNs && fault.startNs <= lostNs && fault.endNs >= lostNs,
    );
    const cause = active.findLast(({ members }) => members.includes(acquired.instance)) ?? active.at(-1);
    return next.startNs - (cause?.startNs ?? lostNs);
  });
}
