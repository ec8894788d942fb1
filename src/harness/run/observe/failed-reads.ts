/** Chooses the reads of the operation mix that the recovery probe repeats. */
import type { Operations } from "../../history/operations.ts";
import { type FailedRead, failedRange, isStoreFailure } from "../../load/account/failed-reads.ts";
import type { Keys } from "../../load/keys.ts";
import { classesOf } from "../../metrics/tally.ts";
import { DEFAULT_PER_RANGE } from "../../model/data-set.ts";
import { FINAL_PHASE } from "../../model/history.ts";
import { OPERATIONS } from "../../model/operations.ts";

/** The last failed read of each class of the operation mix through each member, rebuilt from the history. */
export function failedReadsOfMix(
  operations: Operations,
  keys: Keys,
  perRange: number = DEFAULT_PER_RANGE,
): FailedRead[] {
  const { texts } = operations;
  const classOf = classesOf(operations);
  const reads = new Map<string, FailedRead>();
  for (let row = operations.length - 1; row >= operations.firstRow; row--) {
    if (operations.isOk(row) || !isStoreFailure(operations.reason(row))) continue;
    const { request: kind, read, form, serializable } = OPERATIONS[classOf(row)];
    const member = texts.members.text(operations.member.get(row));
    const id = `${classOf(row)} ${member}`;
    if (kind !== "get" || reads.has(id) || texts.phases.text(operations.phase.get(row)) === FINAL_PHASE) continue;
    const key = new TextEncoder().encode(texts.keys.text(operations.key.get(row)));
    const range = form === "range" ? rangeAt(keys.indexOf(key), keys, perRange) : { key };
    reads.set(id, {
      ...failedRange(member, { ...range, serializable }),
      ...(read !== null && { shape: classOf(row) }),
    });
  }
  return [...reads.values()];
}

/** The keys that a `range` operation on the key with this index reads. */
function rangeAt(index: number, keys: Keys, perRange: number): { key: Uint8Array; rangeEnd: Uint8Array } {
  const from = Math.max(0, Math.min(index, keys.count - perRange));
  const end = from + perRange;
  return { key: keys.bytes(from), rangeEnd: end < keys.count ? keys.bytes(end) : keys.rangeEnd() };
}
