/** The PrevKV watch guarantee. */
import type { DeliveredEvent } from "../../history/watch-events.ts";
import { content } from "../findings.ts";
import type { KnownChanges } from "./known-changes.ts";
import { eventName, type WatchCheck } from "./model.ts";

/**
 * PrevKV: an event's prev_kv is the key's state at the previous revision. A missing prev_kv is always allowed, since
 * that revision may be compacted or the key may have been absent.
 */
export const prevKv: WatchCheck = {
  name: "PrevKV",
  check(session, known, report) {
    const { events } = known;
    let checked = 0;
    for (const row of session.events) {
      const previous = events.previous(row);
      if (previous == null) continue;
      checked++;
      const problem = problemOf(row, previous, known);
      if (problem === null) continue;
      const event = events.record(row);
      const previousText = content(event.key, event.previous ?? null);
      report(`received ${eventName(event)} with prev_kv ${previousText}, but ${problem}`, [], event.atNs);
    }
    return checked;
  },
};

function problemOf(row: number, previous: NonNullable<DeliveredEvent["previous"]>, known: KnownChanges): string | null {
  const { events, changes, initialRevision } = known;
  const { modRevision, version, createRevision, value } = previous;
  const [revision, key] = [events.revision.get(row), events.key.get(row)];
  if (modRevision >= revision) return "that is not an earlier revision";
  if (!events.isDelete(row) && !events.recreatesKey(row)) {
    const eventVersion = events.version.get(row);
    if (eventVersion === 1) return "the event creates the key";
    if (eventVersion !== version + 1) return `the event has version ${eventVersion}`;
  }
  const before = known.before(revision, key);
  if (before >= 0 && changes.revision.get(before) > modRevision)
    return `the key was changed again at rev ${changes.revision.get(before)}`;
  const change = changes.find(modRevision, key);
  if (change < 0) return modRevision <= initialRevision ? "nothing had been written by then" : null;
  if (changes.isDelete(change)) return "that revision deleted the key";
  if (changes.value(change) !== value) return `that revision put ${known.nameOf(change).value}`;
  const seen = changes.event.get(change);
  if (seen < 0) return null;
  const created = events.createRevision(seen);
  if (events.version.get(seen) === version && (created === undefined || created === createRevision)) return null;
  return `that was version ${events.version.get(seen)} of the key created at rev ${created ?? "?"}`;
}
