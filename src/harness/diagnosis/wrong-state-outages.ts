/**
 * The outages that a run shows to be the result of its members' wrong state. Coming later is not enough, or a known bug
 * that diverges a member would hide every hang in the same run.
 */
import { LEASE_EXPIRY, unavailable } from "../model/failure.ts";
import { matches } from "../policy/match.ts";
import type { Onset } from "./onsets.ts";
import { logged, type Timeline } from "./timeline.ts";

export function resultsFromWrongState(onset: Onset, timeline: Timeline): boolean {
  if (onset.symptom.kind !== "liveness") return false;
  return isBlockedByAlarm(onset, timeline) || awaitsMissingRevision(onset, timeline);
}

/** A hash mismatch raises the CORRUPT alarm. etcd then refuses writes, including the revocation of an expired lease. */
function isBlockedByAlarm({ symptom, errorClass, sinceNs, atNs }: Onset, timeline: Timeline): boolean {
  const wasRaisedBy = (untilNs: number): boolean => logged(timeline, "hash-mismatch", { untilNs }).length > 0;
  if (errorClass === "corrupt") return wasRaisedBy(atNs);
  return matches(symptom, unavailable(LEASE_EXPIRY)) && sinceNs !== undefined && wasRaisedBy(sinceNs);
}

/** A member that serves, but stays at a lower revision than another, has no event of the last revision to send. */
function awaitsMissingRevision({ symptom, members }: Onset, { events }: Timeline): boolean {
  const final = events.find((event) => event.kind === "converged");
  const waiting = [...(members?.keys() ?? [])];
  if (final === undefined || waiting.length === 0 || !matches(symptom, unavailable("watch-event"))) return false;
  if (final.converged || final.progressing === true) return false;
  const latest = Math.max(...Object.values(final.revisions));
  return waiting.every((member) => {
    const revision = final.revisions[member] ?? -1;
    return final.unserved?.[member] === undefined && revision > 0 && revision < latest;
  });
}
