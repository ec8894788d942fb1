import type { OperationRecord } from "../../model/history.ts";
import { describe } from "../findings.ts";
import type { Gap, Truth } from "./known-changes.ts";
import { eventName, isSelected, type Session, watcherName } from "./model.ts";

/** Why a session should have been sent something. */
export interface Evidence {
  /** What is to stand behind the words "was never sent". */
  readonly text: string;
  readonly operations: readonly OperationRecord[];
  /** When it was asked for or sent to another; null when nothing says. */
  readonly atNs: number | null;
}

/** The known changes of the revisions `first` to `last`, both included, that the session selects. */
export function* owedBetween(session: Session, truth: Truth, first: number, last: number): Generator<number> {
  const { changes, operations } = truth;
  for (const change of truth.between(first, last))
    if (isSelected(session, changes.isDelete(change), operations.texts.keys.text(changes.key.get(change))))
      yield change;
}

/** Where it selects every key: what a store of this history alone must have changed at each revision between them. */
export function gapsOwedBetween(session: Session, truth: Truth, first: number, last: number): Gap[] {
  return selectsAll(session, truth) ? truth.gapsBetween(first, last) : [];
}

export function evidenceOfGap({ first, last }: Gap): Evidence {
  const revisions = first === last ? `rev ${first}, a write` : `rev ${first} to ${last}, writes`;
  return { text: `${revisions}, of unknown outcome`, operations: [], atNs: null };
}

export function evidenceOf(change: number, truth: Truth): Evidence {
  const { changes, operations, events } = truth;
  const [write, sent] = [changes.write.get(change), changes.event.get(change)];
  if (write >= 0) {
    const operation = operations.record(write);
    const text = `rev ${changes.revision.get(change)}: ${describe(operation)}`;
    return { text, operations: [operation], atNs: operation.startNs };
  }
  if (sent >= 0) {
    const event = events.record(sent);
    return { text: `${eventName(event)}, which ${watcherName(event)} was sent`, operations: [], atNs: event.atNs };
  }
  const text = `${eventName(truth.nameOf(change))}, which was shown to ${changes.shownBy(change)}`;
  return { text, operations: [], atNs: null };
}

function selectsAll({ selects }: Session, { keys }: Truth): boolean {
  if (selects === null) return true;
  if (selects.kinds !== "all" || keys === null) return false;
  return selects.from <= keys.least && (selects.to === null || selects.to > keys.greatest);
}
