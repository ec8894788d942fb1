/** Derives from the records of one application who held its lock or leadership when. */

import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { RunEvent } from "../../model/events.ts";
import { type FaultSpan, faultSpans } from "../../model/fault-spans.ts";
import type { AppRecord, AppRecordOf } from "../model/checks.ts";

/** The time for which one instance said that it was the holder. */
export interface Hold extends Span {
  readonly acquired: AppRecordOf<"acquired">;
  /** The record that ended it: a line, an exit, dropped output or the end of the run. */
  readonly end: AppRecord;
  /** Its parts in which the instance was not frozen. Of a probed hold, only those up to the last probe. */
  readonly acting: readonly Span[];
}

/** The holds of all locks, in order of their start. */
export function holdsOf(records: readonly AppRecord[]): readonly Hold[] {
  const holds: Hold[] = [];
  /** By instance, and then by lock. */
  const open = new Map<string, Map<string | undefined, AppRecordOf<"acquired">>>();
  const probed = new Map<AppRecord | undefined, Span>();
  const pauses = pausesOf(records);
  const close = (instance: string, end: AppRecord): void => {
    const own = open.get(instance);
    const lock = "lock" in end ? end.lock : undefined;
    const endsAll = lock === undefined && end.kind !== "acquired";
    for (const acquired of endsAll ? (own?.values() ?? []) : [own?.get(lock)]) {
      if (acquired === undefined) continue;
      own?.delete(acquired.lock);
      const shown = probed.get(acquired) ?? { startNs: acquired.atNs, endNs: end.atNs };
      const acting = new SpanSet(pauses.get(instance) ?? []).gapsIn(shown);
      holds.push({ startNs: shown.startNs, endNs: end.atNs, acquired, end, acting });
    }
  };
  for (const record of records) {
    if (record.kind === "hold-probed") probed.set(open.get(record.instance)?.get(record.lock), record);
    if (record.kind === "ended") for (const instance of [...open.keys()]) close(instance, record);
    if (
      record.kind === "released" ||
      record.kind === "exited" ||
      record.kind === "dropped" ||
      record.kind === "acquired"
    )
      close(record.instance, record);
    if (record.kind === "acquired")
      open.set(record.instance, (open.get(record.instance) ?? new Map()).set(record.lock, record));
  }
  return holds.sort((a, b) => a.startNs - b.startNs);
}

/** Whether the hold lasts to the end of the records. */
export function isOpen({ end }: Hold): boolean {
  return end.kind === "ended";
}

/** The holds of each lock, by its name. */
export function holdsByLock(records: readonly AppRecord[]): ReadonlyMap<string | undefined, readonly Hold[]> {
  return Map.groupBy(holdsOf(records), ({ acquired }) => acquired.lock);
}

/** Whether a failed probe ended the hold, so that what the instance then did is unknown. */
export function endsUnseen({ end }: Hold): boolean {
  return end.kind === "released" && end.probeFailed === true;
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

/** Like `faultTimes`, for what a fault excuses: one that dropped packets lasts until TCP has retransmitted them. */
export function faultEffects(events: readonly RunEvent[]): ReturnType<typeof faultTimes> {
  const delayed = (event: RunEvent): RunEvent =>
    event.kind === "fault-healed" ? { ...event, atNs: event.atNs + (event.silenceNs ?? 0) } : event;
  // The order stays, so that each injection keeps its own heal.
  return faultTimes(events.map(delayed));
}
