/** The Ordered watch guarantee. */
import { timestamp } from "../findings.ts";
import { eventName, type WatchCheck } from "./model.ts";

/** Ordered: event revisions never decrease. */
export const ordered: WatchCheck = {
  name: "Ordered",
  check(session, { events }, report) {
    let last = 0;
    for (const row of session.events) {
      const revision = events.revision.get(row);
      if (revision < last) {
        const event = events.record(row);
        report(`received ${eventName(event)} after rev ${last} at ${timestamp(event.atNs)}`, [], event.atNs);
      }
      last = Math.max(last, revision);
    }
    return session.events.length;
  },
};
