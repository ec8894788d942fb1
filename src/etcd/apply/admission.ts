/**
 * Admission control for write transactions. Their compares and range deletions run on every member and on replay, and
 * apply cannot cut them short, because they determine what is written. So the cost of a transaction with many of them
 * is estimated, over all branches, before it is proposed.
 */
import type { Compare, DeleteRangeRequest, TxnRequest } from "../../proto/gen/etcdserverpb.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import { keyRange } from "../mvcc/key.ts";
import type { StoreView } from "../mvcc/view.ts";
import { compareKey, compareRange } from "./compare.ts";
import { ReadBudget } from "./read-budget.ts";
import { walkRange } from "./sliced-read.ts";
import type { SliceMeter, Slices } from "./slices.ts";

/** Transactions within these limits skip the read-cost estimate: at worst they scan the store a few times. */
const UNCHECKED_RANGES_MAX = 8;
const UNCHECKED_COMPARES_MAX = 128;

interface Work {
  readonly compares: Compare[];
  readonly rangeDeletions: DeleteRangeRequest[];
  puts: number;
}

/** Whether the transaction is large enough to need `admit`. Does not read the store. */
export function needsAdmission(request: TxnRequest): boolean {
  const { compares, rangeDeletions } = workOf(request);
  let ranges = rangeDeletions.length;
  for (const { rangeEnd } of compares) if (rangeEnd.length > 0) ranges++;
  return ranges > UNCHECKED_RANGES_MAX || compares.length > UNCHECKED_COMPARES_MAX;
}

/**
 * Returns an error if the compares and deletions would read more than `readMaxBytes` of the current state, else null.
 */
export function* admit(
  view: StoreView,
  request: TxnRequest,
  readMaxBytes: number,
  meter: SliceMeter,
): Slices<EtcdError | null> {
  const { compares, rangeDeletions, puts } = workOf(request);
  const reads = ReadBudget.atCurrentRevision(view, readMaxBytes);
  // Each deletion may also scan the keys that the transaction itself adds.
  reads.visit(puts * rangeDeletions.length);
  for (const compare of compares) {
    if (meter.isFull) yield;
    if (compare.rangeEnd.length === 0) compareKey(reads, compare, meter);
    else yield* compareRange(reads, compare, meter);
  }
  const walk = { view, at: reads.writeRevision, meter, budget: reads };
  for (const { key, rangeEnd } of rangeDeletions) yield* walkRange(walk, keyRange(key, rangeEnd), null);
  return reads.isExceeded ? ETCD_ERRORS.readLimitExceeded : null;
}

function workOf(txn: TxnRequest, work: Work = { compares: [], rangeDeletions: [], puts: 0 }): Work {
  for (const compare of txn.compare) work.compares.push(compare);
  for (const branch of [txn.success, txn.failure]) {
    for (const { request } of branch) {
      if (request?.kind === "requestPut") work.puts++;
      else if (request?.kind === "requestTxn") workOf(request.value, work);
      else if (request?.kind === "requestDeleteRange" && request.value.rangeEnd.length > 0)
        work.rangeDeletions.push(request.value);
    }
  }
  return work;
}
