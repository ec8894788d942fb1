import { type Evidence, evidenceOf, evidenceOfGap, gapsOwedBetween, owedBetween } from "./expected.ts";
import type { Truth } from "./known-changes.ts";
import { eventName, type Session, type WatchCheck, type Wrong } from "./model.ts";

/**
 * Reliable: between its first event (the start, while there was none) and the last event or progress notice a watcher was sent
 * every known change that it selects; and where it selects every change of a key, versions count on from one event to the next.
 * That what it was sent was really written, and is what others were sent, is judged by `Truth`; what it owes at the end, by
 * `checkTails`.
 */
export const reliable: WatchCheck = {
  name: "Reliable",
  judge(session, truth, wrong) {
    const { events, changes } = truth;
    const { first, last } = session;
    const seen = new Uint8Array(changes.length);
    let start = Number.POSITIVE_INFINITY;
    for (const row of session.events) {
      const revision = events.revision.get(row);
      start = Math.min(start, revision);
      seen[changes.find(revision, events.key.get(row))] = 1;
    }
    start = session.events.length === 0 ? first : Math.max(start, first);
    const miss = ({ text, operations, atNs }: Evidence): void => {
      const lack = `answers for rev ${first} to ${last} but was never sent ${text}`;
      wrong(lack, operations, atNs ?? lastMoment(session, truth));
    };
    let judged = session.events.length;
    for (const change of owedBetween(session, truth, start, last)) {
      judged++;
      if (seen[change] === 0) miss(evidenceOf(change, truth));
    }
    for (const gap of gapsOwedBetween(session, truth, start, last)) {
      judged++;
      miss(evidenceOfGap(gap));
    }
    if (session.selects === null || session.selects.kinds === "all") countVersions(session, truth, wrong);
    return judged;
  },
};

function countVersions(session: Session, { events }: Truth, wrong: Wrong): void {
  const versions = new Map<number, number>();
  for (const row of session.events) {
    const [key, version, isDelete] = [events.key.get(row), events.version.get(row), events.isDelete(row)];
    const before = versions.get(key) ?? 0;
    versions.set(key, isDelete ? 0 : version);
    // Whether a put creates its key is IsCreate's business.
    if (isDelete || before === 0 || version === 1 || version === before + 1) continue;
    const event = events.record(row);
    wrong(`was sent ${eventName(event)} with version ${version} after version ${before}`, [], event.atNs);
  }
}

/** When it was sent or told something last. */
function lastMoment({ events: rows, notices }: Session, { events }: Truth): number {
  const notice = notices.at(-1);
  const row = rows.at(-1);
  if (notice !== undefined && notice.eventsBefore === rows.length) return notice.record.atNs;
  return row === undefined ? 0 : events.atNs.get(row);
}
