/**
 * The outages that the CORRUPT alarm explains. A hash mismatch raises it, and etcd then refuses writes, including the
 * revocation of an expired lease. Other outages after the mismatch do not count, or a known divergence would hide
 * every hang in its run.
 */
import { classifyError } from "../model/etcd-errors.ts";
import { type Failure, LEASE_EXPIRY, stuckOf, stuckOfShape } from "../model/failure.ts";
import type { Onset } from "./onsets.ts";
import { logged, type Timeline } from "./timeline.ts";

export function isBlockedByAlarm({ symptom, errorClass, sinceNs, atNs }: Onset, timeline: Timeline): boolean {
  const wasRaisedBy = (untilNs: number): boolean => logged(timeline, "hash-mismatch", { untilNs }).length > 0;
  if (errorClass === "corrupt") return wasRaisedBy(atNs) && !hasOtherProbeError(symptom, timeline);
  // The outage of a lease begins when its expiry is overdue.
  return stuckOf(symptom) === LEASE_EXPIRY && sinceNs !== undefined && wasRaisedBy(sinceNs);
}

/** An outage has only the most frequent error of all members, so two that refuse could hide one that hangs. */
function hasOtherProbeError(symptom: Failure, { events }: Timeline): boolean {
  return events
    .flatMap((event) => (event.kind === "recovery-probed" ? event.failures : []))
    .filter(({ shape }) => stuckOfShape(shape) === stuckOf(symptom))
    .some(({ reason, frequentReason = reason }) => classifyError(frequentReason) !== "corrupt");
}
