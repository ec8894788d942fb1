/** The Ordered watch guarantee. */
import { moment } from "../findings.ts";
import { eventName, type WatchCheck } from "./model.ts";

/** Ordered: event revisions never decrease. */
export const ordered: WatchCheck = {
  name: "Ordered",
  judge(session, { events }, wrong) {
    let last = 0;
    for (const row of session.events) {
      const revision = events.revision.get(row);
      if (revision < last) {
        const event = events.record(row);
        wrong(`received ${eventName(event)} after rev ${last} at ${moment(event.atNs)}`, [], event.atNs);
      }
      last = Math.max(last, revision);
    }
    return session.events.length;
  },
};
