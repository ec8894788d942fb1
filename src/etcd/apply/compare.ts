/** The compares of a transaction, evaluated in constant memory. */
import { type Compare, CompareResult, CompareTarget, RangeResponse } from "../../proto/gen/etcdserverpb.ts";
import type { StoredKeyValue } from "../model.ts";
import { type KeyRange, keyRange } from "../mvcc/key.ts";
import type { SliceOptions } from "../mvcc/view.ts";
import type { ReadBudget } from "./read-budget.ts";
import { type ReadStep, walkRange } from "./sliced-read.ts";
import type { SliceMeter, Slices } from "./slices.ts";

/**
 * Whether a compare without a range end holds. An absent key has version, revisions and lease 0, and fails any value
 * compare. The result is meaningless once `reads` is exceeded.
 */
export function compareKey(reads: ReadBudget, compare: Compare, meter: SliceMeter): boolean {
  const kv = reads.inspect(compare.key);
  const bytes = kv?.value.length ?? 0;
  meter.spend(1, bytes);
  meter.discard(bytes);
  return kv === null ? holdsForAbsent(compare) : holdsFor(compare, kv);
}

/** Like `compareKey`, for every key in the compare's range. An empty range counts as one absent key. */
export function* compareRange(reads: ReadBudget, compare: Compare, meter: SliceMeter): Slices<boolean> {
  const { view, writeRevision: at } = reads;
  const keysOnly = compare.target !== CompareTarget.VALUE && compare.target !== CompareTarget.LEASE;
  let holdsForAll = true;
  const read = (part: KeyRange, options: SliceOptions): ReadStep => {
    // `encoded` verifies the values in batches, which makes it faster than `scan` even with the decoding.
    const { kvs, keys, next } = view.encoded(part, { ...options, keysOnly });
    let bytes = 0;
    for (const kv of RangeResponse.decode(kvs).kvs as readonly StoredKeyValue[]) {
      bytes += kv.key.length + kv.value.length;
      holdsForAll &&= holdsFor(compare, kv);
    }
    reads.inspected(bytes);
    meter.discard(bytes);
    return { keys, bytes, next };
  };
  meter.spend(1, 0);
  const range = keyRange(compare.key, compare.rangeEnd);
  const reader = { limit: Number.POSITIVE_INFINITY, decodes: true, read };
  const count = yield* walkRange({ view, at, meter, budget: reads }, range, reader);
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
