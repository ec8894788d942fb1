import type { Truth } from "./known-changes.ts";
import { eventName, type Session, type WatchCheck } from "./model.ts";

/**
 * IsCreate: a put says that it creates its key (its create revision is its own, its version is 1) if and only if the key was absent
 * at the revision before; otherwise it keeps the create revision. What was before is known where the watcher answers for every
 * revision since the last known change of the key. A transaction may delete a key and put it: then it was sent both, or only the put if
 * it begins with just that revision, of which a compaction has taken the deletion.
 */
export const isCreate: WatchCheck = {
  name: "IsCreate",
  judge(session, truth, wrong) {
    const { events } = truth;
    let judged = 0;
    for (const row of session.events) {
      if (events.isDelete(row)) continue;
      judged++;
      const problem = problemOf(session, row, truth);
      if (problem === null) continue;
      const event = events.record(row);
      wrong(`was sent ${eventName(event)} ${problem}`, [], event.atNs);
    }
    return judged;
  },
};

function problemOf(session: Session, row: number, truth: Truth): string | null {
  const { events, changes } = truth;
  const [revision, version] = [events.revision.get(row), events.version.get(row)];
  const createRevision = events.createRevision(row);
  const creates = version === 1;
  if (createRevision !== undefined && (creates !== (createRevision === revision) || createRevision > revision))
    return `with version ${version}, created at rev ${createRevision}: these contradict each other`;
  const before = truth.before(revision, events.key.get(row));
  const since = before < 0 ? truth.initialRevision : changes.revision.get(before);
  if (!answersSince(session, since)) return null;
  const wasAbsent = before < 0 || changes.isDelete(before);
  if (events.recreatesKey(row)) return wasAbsent ? "behind its deletion, but the key was not there" : null;
  if (creates && !wasAbsent && revision === session.first && mayBeRewrite(revision, row, truth)) return null;
  if (creates && !wasAbsent) return `as a creation, but the key was there since rev ${since}`;
  if (!creates && wasAbsent) {
    const why = before < 0 ? "nobody had written the key" : `the key was deleted at rev ${since}`;
    return `with version ${version}, no creation, but ${why}`;
  }
  if (createRevision === undefined || creates || before < 0 || changes.event.get(before) < 0) return null;
  const created = events.createRevision(changes.event.get(before));
  if (created === undefined || created === createRevision) return null;
  return `as created at rev ${createRevision}, but at rev ${since} it was created at rev ${created}`;
}

/** Whose answer is not known may have been one. */
function mayBeRewrite(revision: number, row: number, { changes, events, operations }: Truth): boolean {
  const change = changes.find(revision, events.key.get(row));
  if (change < 0) return false;
  const write = changes.write.get(change);
  return write < 0 || operations.recreatesKey(write);
}

/** A change of the key since that revision would have been sent to this watcher: it sees all kinds, and was there. */
function answersSince({ first, selects }: Session, revision: number): boolean {
  return (selects === null || selects.kinds === "all") && first <= revision + 1;
}
