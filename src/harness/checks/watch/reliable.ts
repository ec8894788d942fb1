/** Checks etcd's Reliable watch guarantee: a watch never skips an event within the revisions that it has covered. */
import { type ChangeEvidence, evidenceOf, evidenceOfGap, expectedBetween, expectedGapsBetween } from "./expected.ts";
import type { KnownChanges } from "./known-changes.ts";
import { eventName, type ReportViolation, type Session, type WatchCheck } from "./model.ts";

/**
 * Reliable: from its first event (or its start, if it has none) to its last event or progress notification, a session
 * receives every known change that matches its filter. Without a type filter, a key's versions are consecutive.
 * `KnownChanges` checks that events match real writes and each other; `checkTails` checks for missing events at the
 * end.
 */
export const reliable: WatchCheck = {
  name: "Reliable",
  check(session, known, report) {
    const { events, changes } = known;
    const { first, last } = session;
    const seen = new Uint8Array(changes.length);
    let start = Number.POSITIVE_INFINITY;
    for (const row of session.events) {
      const revision = events.revision.get(row);
      start = Math.min(start, revision);
      seen[changes.find(revision, events.key.get(row))] = 1;
    }
    start = session.events.length === 0 ? first : Math.max(start, first);
    const miss = ({ text, operations, atNs }: ChangeEvidence): void => {
      const lack = `covered rev ${first} to ${last} but never received ${text}`;
      report(lack, operations, atNs ?? lastMoment(session, known));
    };
    let checked = session.events.length;
    for (const change of expectedBetween(session, known, start, last)) {
      checked++;
      if (seen[change] === 0) miss(evidenceOf(change, known));
    }
    for (const gap of expectedGapsBetween(session, known, start, last)) {
      checked++;
      miss(evidenceOfGap(gap));
    }
    if (session.selects === null || session.selects.kinds === "all") countVersions(session, known, report);
    return checked;
  },
};

function countVersions(session: Session, { events }: KnownChanges, report: ReportViolation): void {
  const versions = new Map<number, number>();
  for (const row of session.events) {
    const [key, version, isDelete] = [events.key.get(row), events.version.get(row), events.isDelete(row)];
    const before = versions.get(key) ?? 0;
    versions.set(key, isDelete ? 0 : version);
    // Version 1 is always accepted here: the IsCreate rule checks whether the put really created its key.
    if (isDelete || before === 0 || version === 1 || version === before + 1) continue;
    const event = events.record(row);
    report(`received ${eventName(event)} with version ${version} after version ${before}`, [], event.atNs);
  }
}

/** The time of the session's last event or notification. */
function lastMoment({ events: rows, notices }: Session, { events }: KnownChanges): number {
  const notice = notices.at(-1);
  const row = rows.at(-1);
  if (notice !== undefined && notice.eventsBefore === rows.length) return notice.record.atNs;
  return row === undefined ? 0 : events.atNs.get(row);
}
