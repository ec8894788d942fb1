/** The Bookmarkable watch guarantee. */
import { timestamp } from "../findings.ts";
import { changeName, eventName, type WatchCheck } from "./model.ts";

/**
 * Bookmarkable: a progress notification means that all events up to its revision have been delivered. Its revision is
 * never below an earlier notification or event, and no event at or below it follows.
 */
export const bookmarkable: WatchCheck = {
  name: "Bookmarkable",
  check(session, { events }, report) {
    const rows = session.events;
    let notices = 0;
    let next = 0;
    let last = 0;
    let lastAtNs = 0;
    let progress = 0;
    let before: Set<string> | null = null;
    const advanceTo = (end: number): void => {
      for (; next < end; next++) {
        const row = rows[next] as number;
        const revision = events.revision.get(row);
        const atNs = events.atNs.get(row);
        if (revision <= progress) {
          // An event that was also delivered before the notification is a duplicate, which other rules report.
          before ??= new Set(Array.from(rows.subarray(0, next), (each) => changeName(events, each)));
          if (before.has(changeName(events, row))) continue;
          const when = `after a progress notification for rev ${progress}`;
          report(`received ${eventName(events.record(row))} ${when} at ${timestamp(atNs)}`, [], atNs);
        }
        last = Math.max(last, revision);
        lastAtNs = atNs;
      }
    };
    for (const { record, eventsBefore } of session.notices) {
      advanceTo(eventsBefore);
      if (record.what !== "progress") continue;
      const { revision, atNs } = record;
      notices++;
      // On equal timestamps, the order of a notification and an event is known only if responses are numbered.
      const isLater = record.response !== undefined || atNs > lastAtNs;
      if (revision < progress || (revision < last && isLater))
        report(
          `received a progress notification for rev ${revision} after rev ${Math.max(last, progress)} at ${timestamp(atNs)}`,
          [],
          atNs,
        );
      progress = Math.max(progress, revision);
    }
    advanceTo(rows.length);
    return notices;
  },
};
