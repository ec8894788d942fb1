/** The Unique watch guarantee. */
import { timestamp } from "../findings.ts";
import { changeName, eventName, type WatchCheck } from "./model.ts";

/** Unique: no change is delivered twice. */
export const unique: WatchCheck = {
  name: "Unique",
  check(session, { events }, report) {
    const rows = session.events;
    const { revision, key } = events;
    let last = 0;
    // While events arrive in revision order, only the keys of the current revision are tracked (from index `first`).
    // After an out-of-order event, `all` tracks every change.
    let first = 0;
    let keys: Set<number> | null = null;
    let all: Set<string> | null = null;
    for (let i = 0; i < rows.length; i++) {
      const row = rows[i] as number;
      const own = revision.get(row);
      if (own < last) all ??= new Set(Array.from(rows.subarray(0, i), (before) => changeName(events, before)));
      else if (own > last) {
        first = i;
        keys = null;
      } else keys ??= new Set(Array.from(rows.subarray(first, i), (before) => key.get(before)));
      if (all === null ? keys?.has(key.get(row)) : all.has(changeName(events, row))) {
        const event = events.record(row);
        report(`received ${eventName(event)} twice, the second time at ${timestamp(event.atNs)}`, [], event.atNs);
      }
      keys?.add(key.get(row));
      all?.add(changeName(events, row));
      last = Math.max(last, own);
    }
    return rows.length;
  },
};
