/**
 * The outages that a wrong state is proven to explain. A hash mismatch raises the CORRUPT alarm, and etcd then refuses
 * writes, including the revocation of an expired lease. A member whose revision has fallen behind refuses to read at a
 * revision that another has reported. Other outages do not count, or a known divergence would hide every hang in its
 * run.
 */
import { classifyError, type ErrorClass } from "../model/etcd-errors.ts";
import { LEASE_EXPIRY, stuckOf, stuckOfShape } from "../model/failure.ts";
import type { Onset } from "./onsets.ts";
import { logged, type Timeline } from "./timeline.ts";

/** `all` are the onsets that follow from the same wrong state. */
export function isProvenOutage(onset: Onset, all: readonly Onset[], timeline: Timeline): boolean {
  const { symptom, errorClass, sinceNs, atNs } = onset;
  if (errorClass === "future-revision")
    return (
      all.some((one) => reusesRevision(one) && one.atNs <= atNs) && !hasOtherProbeError(onset, errorClass, timeline)
    );
  const wasRaisedBy = (untilNs: number): boolean => logged(timeline, "hash-mismatch", { untilNs }).length > 0;
  if (errorClass === "corrupt") return wasRaisedBy(atNs) && !hasOtherProbeError(onset, errorClass, timeline);
  // The outage of a lease begins when its expiry is overdue.
  return stuckOf(symptom) === LEASE_EXPIRY && sinceNs !== undefined && wasRaisedBy(sinceNs);
}

function reusesRevision({ symptom }: Onset): boolean {
  return symptom.kind === "violation" && symptom.class === "duplicate revision";
}

/** An outage has only the most frequent error of all members, so two that refuse could hide one that hangs. */
function hasOtherProbeError({ symptom }: Onset, expected: ErrorClass, { events }: Timeline): boolean {
  return events
    .flatMap((event) => (event.kind === "recovery-probed" ? event.failures : []))
    .filter(({ shape }) => stuckOfShape(shape) === stuckOf(symptom))
    .some(({ reason, frequentReason = reason }) => classifyError(frequentReason) !== expected);
}
