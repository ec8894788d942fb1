/** Chooses the keys of the load that the recovery probe writes again, since a store may accept only new keys. */
import type { Operations } from "../../history/operations.ts";
import type { LastWrite } from "../../load/recovery/probe.ts";
import { classesOf } from "../../metrics/tally.ts";
import { OPERATIONS } from "../../model/operations.ts";

/**
 * The last writes of at most `count` of the keys that `isEligible` accepts. Those that did not succeed come first, the
 * latest first. The others follow, the oldest first, since the load has shown least about those keys.
 */
export function lastWrites(operations: Operations, count: number, isEligible: (key: string) => boolean): LastWrite[] {
  const { texts } = operations;
  const classOf = classesOf(operations);
  const seen = new Set<number>();
  const failed: number[] = [];
  const succeeded: number[] = [];
  for (let row = operations.length - 1; row >= operations.firstRow; row--) {
    const key = operations.key.get(row);
    if (seen.has(key) || OPERATIONS[classOf(row)].request === "get") continue;
    seen.add(key);
    (operations.isOk(row) ? succeeded : failed).push(row);
  }
  const writes: LastWrite[] = [];
  for (const row of failed.concat(succeeded.reverse())) {
    if (writes.length === count) break;
    const key = texts.keys.text(operations.key.get(row));
    if (isEligible(key))
      writes.push({ key, shape: classOf(row), member: texts.members.text(operations.member.get(row)) });
  }
  return writes;
}
