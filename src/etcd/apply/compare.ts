/** The compares of a transaction, evaluated in constant memory. */
import { type Compare, CompareResult, CompareTarget, RangeResponse } from "../../proto/gen/etcdserverpb.ts";
import type { KeyValue } from "../../proto/gen/mvccpb.ts";
import { type KeyRange, keyRange } from "../mvcc/key.ts";
import type { SliceOptions, StoreView } from "../mvcc/view.ts";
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
  const decodes = needsValues(compare);
  let holdsForAll = true;
  const read = (part: KeyRange, options: SliceOptions): ReadStep => {
    const step = (decodes ? compareValues : compareVersions)(view, part, options, compare);
    holdsForAll &&= step.holds;
    reads.inspected(step.bytes);
    meter.discard(step.bytes);
    return step;
  };
  meter.spend(1, 0);
  const range = keyRange(compare.key, compare.rangeEnd);
  const reader = { limit: Number.POSITIVE_INFINITY, decodes, read };
  const count = yield* walkRange({ view, at, meter, budget: reads }, range, reader);
  return count === 0 ? holdsForAbsent(compare) : holdsForAll;
}

/** Whether a compare's target is stored with the value. The key index has all other targets. */
export function needsValues({ target }: Compare): boolean {
  return target === CompareTarget.VALUE || target === CompareTarget.LEASE;
}

interface ComparedStep extends ReadStep {
  /** Whether the compare holds for every key of the step. */
  readonly holds: boolean;
}

function compareValues(view: StoreView, part: KeyRange, options: SliceOptions, compare: Compare): ComparedStep {
  // `encoded` verifies the values in batches, which makes it faster than `scan` even with the decoding.
  const { kvs, keys, next } = view.encoded(part, options);
  let bytes = 0;
  let holds = true;
  for (const kv of RangeResponse.decode(kvs).kvs) {
    bytes += kv.key.length + kv.value.length;
    holds &&= holdsFor(compare, kv);
  }
  return { keys, bytes, next, holds };
}

function compareVersions(view: StoreView, part: KeyRange, options: SliceOptions, compare: Compare): ComparedStep {
  const { lease, value } = ABSENT;
  let keys = 0;
  let bytes = 0;
  let holds = true;
  const next = view.scanVersions(part, options, ({ version, created, main }, keyBytes) => {
    keys++;
    bytes += keyBytes;
    holds &&= holdsFor(compare, { version, createRevision: created, modRevision: main, lease, value });
  });
  return { keys, bytes, next, holds };
}

/** The fields of a key-value that a compare can target. */
type Targets = Omit<KeyValue, "key">;

const ABSENT: Targets = { version: 0, createRevision: 0, modRevision: 0, lease: 0n, value: new Uint8Array(0) };

function holdsForAbsent(compare: Compare): boolean {
  return compare.target !== CompareTarget.VALUE && holdsFor(compare, ABSENT);
}

function holdsFor(compare: Compare, kv: Targets): boolean {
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
function orderOf({ target, targetUnion: given }: Compare, kv: Targets): number {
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
