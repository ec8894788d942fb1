/** Finds the leases that an instance lost although it meant to keep them, as when it loses its session. */

import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import { type AppRecord, recordsOfKind } from "../model/checks.ts";
import { whyUnobserved } from "../model/traffic.ts";
import { pausesOf } from "./holds.ts";
import { OVERDUE_SHARE } from "./locks.ts";

/** Whether one application's records have a lease, and would show the loss of any. */
export function showsLeases(records: readonly AppRecord[]): boolean {
  return whyUnobserved(records) === null && records.some(({ kind }) => kind === "lease-granted");
}

/**
 * When the instance lost each lease that it kept alive, and that no instance or fault revoked. `unseen` are the times
 * in which its keepalives would not have reached the gateway.
 */
export function lostLeasesNs(
  instance: string,
  records: readonly AppRecord[],
  unseen: readonly Span[],
): readonly number[] {
  const own = records.filter((record) => "instance" in record && record.instance === instance);
  const mute = new SpanSet([...unseen, ...(pausesOf(own).get(instance) ?? [])]);
  const exits = recordsOfKind(own, "exited");
  return recordsOfKind(own, "lease-ended").flatMap(({ by, keepaliveNs, renewedNs, ttlMs, earliestNs }) => {
    if (keepaliveNs === undefined || (by !== "expiry" && by !== "unknown")) return [];
    // A client gives its lease up after a TTL without a renewal, even if a new leader has extended it.
    const lostNs = Math.min(earliestNs, renewedNs + ttlMs * OVERDUE_SHARE * 1e6);
    if (exits.some(({ atNs }) => atNs >= Math.min(keepaliveNs, renewedNs) && atNs <= lostNs)) return [];
    // A lease also expires if the instance just stops renewing it. An unknown end came before its time.
    const wasWanted = by === "unknown" || keepaliveNs > renewedNs || mute.touches(lostNs, lostNs);
    return wasWanted ? lostNs : [];
  });
}
