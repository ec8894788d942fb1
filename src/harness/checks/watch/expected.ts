/** Computes which changes a watch session must deliver, and describes the evidence for each. */
import type { OperationRecord } from "../../model/history.ts";
import { describe } from "../findings.ts";
import type { Gap, KnownChanges } from "./known-changes.ts";
import { eventName, isSelected, type Session, watcherName } from "./model.ts";

/** The evidence that a change happened, which a session should therefore have delivered. */
export interface ChangeEvidence {
  /** A description of the change, to follow the words "never received". */
  readonly text: string;
  readonly operations: readonly OperationRecord[];
  /** When the change was requested, or delivered to another watcher; null if unknown. */
  readonly atNs: number | null;
}

/** The known changes in revisions `first` to `last`, inclusive, that match the session's filter. */
export function* expectedBetween(
  session: Session,
  known: KnownChanges,
  first: number,
  last: number,
): Generator<number> {
  const { changes, operations } = known;
  for (const change of known.between(first, last))
    if (isSelected(session, changes.isDelete(change), operations.texts.keys.text(changes.key.get(change))))
      yield change;
}

/**
 * The revisions in `first` to `last` whose change is unidentified, but must be delivered because the session watches
 * every key.
 */
export function expectedGapsBetween(session: Session, known: KnownChanges, first: number, last: number): Gap[] {
  return selectsAll(session, known) ? known.gapsBetween(first, last) : [];
}

export function evidenceOfGap({ first, last }: Gap): ChangeEvidence {
  const revisions = first === last ? `rev ${first}, a write` : `rev ${first} to ${last}, writes`;
  return { text: `${revisions} of unknown outcome`, operations: [], atNs: null };
}

export function evidenceOf(change: number, known: KnownChanges): ChangeEvidence {
  const { changes, operations, events } = known;
  const [write, sent] = [changes.write.get(change), changes.event.get(change)];
  if (write >= 0) {
    const operation = operations.record(write);
    const text = `rev ${changes.revision.get(change)}: ${describe(operation)}`;
    return { text, operations: [operation], atNs: operation.startNs };
  }
  if (sent >= 0) {
    const event = events.record(sent);
    return { text: `${eventName(event)}, which ${watcherName(event)} received`, operations: [], atNs: event.atNs };
  }
  const text = `${eventName(known.nameOf(change))}, which was seen by ${changes.observedBy(change)}`;
  return { text, operations: [], atNs: null };
}

function selectsAll({ selects }: Session, { keys }: KnownChanges): boolean {
  if (selects === null) return true;
  if (selects.kinds !== "all" || keys === null) return false;
  return selects.from <= keys.least && (selects.to === null || selects.to > keys.greatest);
}
