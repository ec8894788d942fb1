/** Tells when a difference between a watch's events and the log would remain in the true log. */
import { BY_RECORDS, type Proven } from "../gaps/proven.ts";
import { FIELDS } from "../index/facts.ts";
import type { Key, KeyChange, KeyState } from "../model/store.ts";
import type { Replay } from "./replay.ts";

/**
 * Whether the order of the changes within a revision is certain. An acknowledged request gives that order, except
 * that a delete event may belong to either of two deletes of its key.
 */
export function isOrderCertain(replay: Replay, revision: number): Proven {
  const { history, gaps, prover } = replay;
  if (history.isGap(revision)) return false;
  let isCertain = BY_RECORDS;
  for (const { key } of history.store.changesAt(revision))
    if (gaps.candidates.undone.has(key)) isCertain &&= prover.areChangesCertain(key, revision);
  return isCertain;
}

/**
 * Whether the true log has this change too. An acknowledged request or a pin may show it. The delete of a range
 * changes only the keys that existed, and a request that undoes its put may delete a key once or twice.
 */
export function isChangeCertain(replay: Replay, { key, modRevision: revision, version, writer }: KeyChange): Proven {
  const { history, prover, gaps, unexplained } = replay;
  const isDelete = version === 0;
  if (history.isGap(revision)) {
    const isAmbiguous = isDelete && gaps.candidates.undone.has(key);
    const isPinned = !isAmbiguous && gaps.known.hasChange(key, revision, isDelete ? "delete" : "put");
    return isPinned || unexplained.get(revision)?.isProven || prover.areChangesCertain(key, revision);
  }
  const hasDeleted = writer >= 0 && writer < history.operations.length && history.operations.isDelete(writer);
  return !isDelete || hasDeleted ? BY_RECORDS : prover.areChangesCertain(key, revision);
}

/** Whether an event that differs from the log at `revision` differs from the true log too. */
export function provesEvent(
  replay: Replay,
  row: number,
  key: Key,
  revision: number,
  isPrevious: boolean,
  shown: KeyState | null,
): Proven {
  const { history, gaps, prover, unexplained } = replay;
  // A pair that stays until the end of its revision is the key's state there.
  if (isPrevious || (shown !== null && !gaps.candidates.undone.has(key)))
    return prover.provesState(key, revision, shown);
  // Any other event needs the changes of its revision, which follow from the state before them.
  const isPut = !history.events.isDelete(row) && history.events.revision.get(row) === revision;
  const isOfKey = history.keyOf(history.events.key.get(row)) === key;
  return (
    prover.isRefuted(key, revision) ||
    unexplained.get(revision)?.isProven ||
    (isPut && isOfKey && prover.isOtherWrite(key, revision)) ||
    (prover.areChangesCertain(key, revision) &&
      prover.isCertain(key, revision - 1, shown === null ? ["version"] : FIELDS))
  );
}
