/** Tells which part of the model's state a difference rests on, so that only this part must be certain to prove it. */
import type { Call, KeyRange, RangeCall } from "../../model/calls.ts";
import { simpleCalls } from "../index/calls.ts";
import { FIELDS, type Field, fieldsCompared } from "../index/facts.ts";
import { type Difference, isSameState } from "../model/difference.ts";
import { isFiltered } from "../model/execute.ts";
import { type Key, type KeyState, UNKNOWN } from "../model/store.ts";

/** The existence and the mod revisions of the keys in a range at a revision, and some of their fields. */
export interface Dependency {
  readonly range: KeyRange;
  readonly revision: number;
  readonly fields: readonly Field[];
  /** Whether the model sorted or filtered the keys by a revision or a field. It cannot do that with UNKNOWN ones. */
  readonly isOrdered: boolean;
  /** Whether a key of the range can matter although the response does not show it. */
  readonly countsUnreturnedKeys: boolean;
}

/** `revision` is the one at which `call` was executed. */
export function dependenciesOf(difference: Difference, call: Call, revision: number): readonly Dependency[] {
  if (difference.kind === "branch")
    return difference.txn.compare.map((range) => {
      return { range, revision, fields: fieldsCompared(range), isOrdered: false, countsUnreturnedKeys: true };
    });
  // The model follows the branches that the response reports, so no comparison matters.
  const steps = simpleCalls(call);
  const ranges = steps.filter((step) => step.kind === "range");
  const fields = [...new Set(ranges.flatMap(fieldsOrdered))];
  const isSorted = ranges.some(({ sortTarget = "key" }) => sortTarget !== "key");
  const isOrdered = isSorted || ranges.some(isFiltered);
  if (difference.kind === "state") {
    const { key, got } = difference;
    const at = Math.min(difference.revision, revision);
    // In key order, a key that displaces an omitted one would be in the response, so the other keys do not matter.
    if (got === null && !(isSorted && ranges.some(({ limit }) => limit))) return [ofKey(key, at, fields, isOrdered)];
    // A range in a transaction may show the transaction's own put.
    const isOwnPut = got !== null && got.modRevision > revision;
    const expected = key.at(isOwnPut ? difference.revision : at);
    const isComparable = got !== null && (!isOwnPut || expected?.modRevision === got.modRevision);
    const differing = isComparable ? differingField(expected, got) : null;
    if (differing !== null) return [ofKey(key, isOwnPut ? difference.revision : at, differing, false)];
  }
  const needed = difference.kind === "state" && difference.got !== null ? FIELDS : fields;
  return steps.map((range) => {
    const at = (range.kind === "range" && range.revision) || revision;
    return { range, revision: at, fields: needed, isOrdered, countsUnreturnedKeys: true };
  });
}

/**
 * One field in which two states differ, as a list. The list is empty if they differ in their existence or their mod
 * revision, and null if they do not differ.
 */
export function differingField(expected: KeyState | null, got: KeyState | null): readonly Field[] | null {
  if (isSameState(expected, got)) return null;
  if (expected === null || got === null) return [];
  const unknown = { value: UNKNOWN, createRevision: UNKNOWN, modRevision: UNKNOWN, version: UNKNOWN, lease: null };
  const differsIn = (part: Partial<KeyState>): boolean => !isSameState(expected, { ...unknown, ...part });
  if (differsIn({ modRevision: got.modRevision })) return [];
  return [differsIn({ value: got.value }) ? "value" : differsIn({ lease: got.lease }) ? "lease" : "version"];
}

function ofKey(key: Key, revision: number, fields: readonly Field[], isOrdered: boolean): Dependency {
  return { range: { key: key.name }, revision, fields, isOrdered, countsUnreturnedKeys: false };
}

/** The fields by which a range sorts or filters. */
function fieldsOrdered({ sortTarget, minCreateRevision, maxCreateRevision }: RangeCall): Field[] {
  const byCreation = minCreateRevision || maxCreateRevision || sortTarget === "create" || sortTarget === "version";
  return [...(byCreation ? ["version" as const] : []), ...(sortTarget === "value" ? ["value" as const] : [])];
}
