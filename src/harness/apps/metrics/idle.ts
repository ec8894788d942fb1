/** Leaves out of an instance's silences the times in which it had a reason not to call the store. */
import { partitionPoint } from "../../../base/partition-point.ts";
import { lengthOf, type Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import { type AppRecord, recordsOfKind } from "../model/checks.ts";
import { holdsOf } from "./holds.ts";
import type { Silence } from "./silences.ts";

/** An instance that stopped working at most this long before a silence still had the pace of its work. */
const LOOKBACK_NS = 3e9;
/** A watch that opens this soon after a request for a lock waits for it. Such requests are recorded once a second. */
const QUEUEING_NS = 1.25e9;
/** A shorter rest is only the delay with which an instance reports what it does. */
const REST_MIN_NS = 500e6;

/** `records` are the instance's own. `stalls` are those of the host, and `unseen` is accounted for otherwise. */
export function unexplainedSilences(
  silences: readonly Silence[],
  records: readonly AppRecord[],
  stalls: readonly Span[],
  unseen: readonly Span[],
): readonly Silence[] {
  if (silences.length === 0) return [];
  const stalled = new SpanSet(stalls);
  const accounted = new SpanSet(unseen);
  const idle = [...timesBetweenHolds(records), ...waitsForLocks(records)].sort((a, b) => a.startNs - b.startNs);
  const firstFrom = (atNs: number): number => partitionPoint(idle, ({ startNs }) => startNs < atNs);
  return silences.flatMap((silence) => {
    // A stall of faultline alone only delays the calls.
    if (Math.min(stalled.sharedNs(silence), silence.pausedNs) > silence.marginNs) return [];
    const excuses = idle.slice(firstFrom(silence.startNs - LOOKBACK_NS), firstFrom(silence.endNs));
    const callsPerNs = silence.missingCalls / lengthOf([silence]);
    return new SpanSet([...excuses, ...accounted.partsIn(silence)])
      .gapsIn(silence)
      .filter((rest) => lengthOf([rest]) >= Math.min(REST_MIN_NS, lengthOf([silence])))
      .map((rest) => ({ ...silence, ...rest, missingCalls: callsPerNs * lengthOf([rest]) }));
  });
}

/** From each time at which the instance gave up the last of its holds, until it had another. */
function timesBetweenHolds(records: readonly AppRecord[]): readonly Span[] {
  const { spans } = new SpanSet(holdsOf(records));
  return spans.map(({ endNs }, i) => ({ startNs: endNs, endNs: spans[i + 1]?.startNs ?? Number.POSITIVE_INFINITY }));
}

/** Client libraries wait for a lock or leadership by watching the key of its holder. */
function waitsForLocks(records: readonly AppRecord[]): readonly Span[] {
  const closedNs = new Map(recordsOfKind(records, "watch-closed").map(({ watch, atNs }) => [watch, atNs]));
  let askedNs = Number.NEGATIVE_INFINITY;
  return records.flatMap((record) => {
    if (record.kind === "asked") askedNs = record.atNs;
    if (record.kind !== "watch-opened" || record.rangeEnd !== "" || record.atNs - askedNs > QUEUEING_NS) return [];
    return { startNs: record.atNs, endNs: closedNs.get(record.watch) ?? Number.POSITIVE_INFINITY };
  });
}
