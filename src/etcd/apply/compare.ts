/** The compares of a transaction, evaluated on the newest state in constant memory. */
import { type Compare, CompareResult, CompareTarget } from "../../proto/gen/etcdserverpb.ts";
import type { StoredKeyValue } from "../model.ts";
import { keyRange } from "../mvcc/key.ts";
import type { ReadBudget } from "./read-budget.ts";

/**
 * Whether a compare holds for every key in its range. An absent key has version, revisions and lease 0, and fails any
 * value compare. The result is meaningless once `reads` is exceeded.
 */
export function evaluateCompare(reads: ReadBudget, compare: Compare): boolean {
  const { key, rangeEnd, target } = compare;
  if (rangeEnd.length === 0) {
    const kv = reads.inspect(key);
    return kv === null ? holdsForAbsent(compare) : holdsFor(compare, kv);
  }
  const keysOnly = target !== CompareTarget.VALUE && target !== CompareTarget.LEASE;
  let holdsForAll = true;
  const count = reads.inspectAll(keyRange(key, rangeEnd), keysOnly, (kv) => {
    holdsForAll &&= holdsFor(compare, kv);
  });
  return count === 0 ? holdsForAbsent(compare) : holdsForAll;
}

const ABSENT: Pick<StoredKeyValue, "version" | "createRevision" | "modRevision" | "lease" | "value"> = {
  version: 0,
  createRevision: 0 as StoredKeyValue["createRevision"],
  modRevision: 0 as StoredKeyValue["modRevision"],
  lease: 0n,
  value: new Uint8Array(0),
};

function holdsForAbsent(compare: Compare): boolean {
  return compare.target !== CompareTarget.VALUE && holdsFor(compare, ABSENT);
}

function holdsFor(compare: Compare, kv: typeof ABSENT): boolean {
  const order = orderOf(compare, kv);
  switch (compare.result) {
    case CompareResult.EQUAL:
      return order === 0;
    case CompareResult.NOT_EQUAL:
      return order !== 0;
    case CompareResult.GREATER:
      return order > 0;
    case CompareResult.LESS:
      return order < 0;
    default:
      return true; // as in etcd, a compare with an unknown operator succeeds
  }
}

/** Three-way comparison of the key's field with the operand. An operand of the wrong type counts as 0 or empty. */
function orderOf({ target, targetUnion: given }: Compare, kv: typeof ABSENT): number {
  switch (target) {
    case CompareTarget.VERSION:
      return sign(kv.version, given?.kind === "version" ? given.value : 0);
    case CompareTarget.CREATE:
      return sign(kv.createRevision, given?.kind === "createRevision" ? given.value : 0);
    case CompareTarget.MOD:
      return sign(kv.modRevision, given?.kind === "modRevision" ? given.value : 0);
    case CompareTarget.LEASE:
      return sign(kv.lease, given?.kind === "lease" ? given.value : 0n);
    case CompareTarget.VALUE:
      return Buffer.compare(kv.value, given?.kind === "value" ? given.value : ABSENT.value);
    default:
      return 0;
  }
}

function sign<Ordered extends number | bigint>(a: Ordered, b: Ordered): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
