import type { DeliveredEvent } from "../../history/watch-events.ts";
import { content } from "../findings.ts";
import type { Truth } from "./known-changes.ts";
import { eventName, type WatchCheck } from "./model.ts";

/**
 * PrevKV: what an event says its key held before is what the key held at the revision before. Saying nothing is always allowed:
 * that revision may be compacted, or the key was absent.
 */
export const prevKv: WatchCheck = {
  name: "PrevKV",
  judge(session, truth, wrong) {
    const { events } = truth;
    let judged = 0;
    for (const row of session.events) {
      const previous = events.previous(row);
      if (previous == null) continue;
      judged++;
      const problem = problemOf(row, previous, truth);
      if (problem === null) continue;
      const event = events.record(row);
      const shown = content(event.key, event.previous ?? null);
      wrong(`was sent ${eventName(event)} with ${shown} before it, but ${problem}`, [], event.atNs);
    }
    return judged;
  },
};

function problemOf(row: number, previous: NonNullable<DeliveredEvent["previous"]>, truth: Truth): string | null {
  const { events, changes, initialRevision } = truth;
  const { modRevision, version, createRevision, value } = previous;
  const [revision, key] = [events.revision.get(row), events.key.get(row)];
  if (modRevision >= revision) return "that is no earlier change";
  if (!events.isDelete(row) && !events.recreatesKey(row)) {
    const made = events.version.get(row);
    if (made === 1) return "the event creates the key";
    if (made !== version + 1) return `the event makes version ${made}`;
  }
  const before = truth.before(revision, key);
  if (before >= 0 && changes.revision.get(before) > modRevision)
    return `the key was changed at rev ${changes.revision.get(before)} since`;
  const change = changes.find(modRevision, key);
  if (change < 0) return modRevision <= initialRevision ? "nothing had been written by then" : null;
  if (changes.isDelete(change)) return "that revision deleted the key";
  if (changes.value(change) !== value) return `that revision put ${truth.nameOf(change).value}`;
  const seen = changes.event.get(change);
  if (seen < 0) return null;
  const created = events.createRevision(seen);
  if (events.version.get(seen) === version && (created === undefined || created === createRevision)) return null;
  return `that was version ${events.version.get(seen)} of the key created at rev ${created ?? "?"}`;
}
