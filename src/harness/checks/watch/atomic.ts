/** The Atomic watch guarantee. */
import { timestamp } from "../findings.ts";
import { eventName, type WatchCheck } from "./model.ts";

/** Atomic: all events of a revision arrive in one response. A repeated event is left to the Unique rule. */
export const atomic: WatchCheck = {
  name: "Atomic",
  check(session, { events }, report) {
    const rows = session.events;
    const { revision, key, texts } = events;
    let checked = 0;
    // The index of the current revision's first event, and the keys that this revision has changed so far.
    let first = 0;
    let keys: Set<number> | null = null;
    for (let i = 0; i < rows.length; i++) {
      const row = rows[i] as number;
      const response = events.response(row);
      if (response !== undefined) checked++;
      const before = rows[i - 1];
      if (before === undefined || revision.get(before) !== revision.get(row)) {
        first = i;
        keys = null;
        continue;
      }
      keys ??= new Set(Array.from(rows.subarray(first, i), (each) => key.get(each)));
      if (response !== undefined && response !== events.response(before) && !keys.has(key.get(row))) {
        const event = events.record(row);
        const apart = `split from rev ${event.revision}'s change of ${texts.keys.text(key.get(before))}`;
        report(
          `received ${eventName(event)} in a separate response, ${apart}, at ${timestamp(event.atNs)}`,
          [],
          event.atNs,
        );
      }
      keys.add(key.get(row));
    }
    return checked;
  },
};
