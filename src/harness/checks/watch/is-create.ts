/** The IsCreate watch guarantee. */
import type { KnownChanges } from "./known-changes.ts";
import { eventName, type Session, type WatchCheck } from "./model.ts";

/**
 * IsCreate: a put event is a creation (version 1, create revision equal to its revision) if and only if the key was
 * absent at the previous revision; otherwise it keeps the create revision. The previous state is known if the session
 * covers every revision since the key's last known change. If a transaction deletes a key and puts it, the watcher
 * receives both events, or only the put if it starts at that revision and a compaction has removed the delete.
 */
export const isCreate: WatchCheck = {
  name: "IsCreate",
  check(session, known, report) {
    const { events } = known;
    let checked = 0;
    for (const row of session.events) {
      if (events.isDelete(row)) continue;
      checked++;
      const problem = problemOf(session, row, known);
      if (problem === null) continue;
      const event = events.record(row);
      report(`received ${eventName(event)} ${problem}`, [], event.atNs);
    }
    return checked;
  },
};

function problemOf(session: Session, row: number, known: KnownChanges): string | null {
  const { events, changes } = known;
  const [revision, version] = [events.revision.get(row), events.version.get(row)];
  const createRevision = events.createRevision(row);
  const creates = version === 1;
  if (createRevision !== undefined && (creates !== (createRevision === revision) || createRevision > revision))
    return `with version ${version}, created at rev ${createRevision}: these contradict each other`;
  const before = known.before(revision, events.key.get(row));
  const since = before < 0 ? known.initialRevision : changes.revision.get(before);
  if (!coversSince(session, since)) return null;
  const wasAbsent = before < 0 || changes.isDelete(before);
  if (events.recreatesKey(row)) return wasAbsent ? "after a delete of the key, but the key did not exist" : null;
  if (creates && !wasAbsent && revision === session.first && mayBeRewrite(revision, row, known)) return null;
  if (creates && !wasAbsent) return `as a creation, but the key had existed since rev ${since}`;
  if (!creates && wasAbsent) {
    const why = before < 0 ? "the key had never been written" : `the key was deleted at rev ${since}`;
    return `with version ${version} as an update, but ${why}`;
  }
  if (createRevision === undefined || creates || before < 0 || changes.event.get(before) < 0) return null;
  const created = events.createRevision(changes.event.get(before));
  if (created === undefined || created === createRevision) return null;
  return `as created at rev ${createRevision}, but at rev ${since} it was created at rev ${created}`;
}

/** Whether the change may be a delete-and-put transaction, as any unacknowledged write may. */
function mayBeRewrite(revision: number, row: number, { changes, events, operations }: KnownChanges): boolean {
  const change = changes.find(revision, events.key.get(row));
  if (change < 0) return false;
  const write = changes.write.get(change);
  return write < 0 || operations.recreatesKey(write);
}

/**
 * Whether the session would have received every change after `revision`: it has no type filter and started early
 * enough.
 */
function coversSince({ first, selects }: Session, revision: number): boolean {
  return (selects === null || selects.kinds === "all") && first <= revision + 1;
}
