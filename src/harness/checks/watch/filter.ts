/** The Filter watch guarantee. */
import { eventName, isSelected, type WatchCheck } from "./model.ts";

/** Filter: every event matches the watch's key range and event-type filter. */
export const filter: WatchCheck = {
  name: "Filter",
  check(session, { events }, report) {
    const { key, texts } = events;
    for (const row of session.events) {
      if (isSelected(session, events.isDelete(row), texts.keys.text(key.get(row)))) continue;
      const event = events.record(row);
      report(`received ${eventName(event)}, which does not match its filter`, [], event.atNs);
    }
    return session.events.length;
  },
};
