/**
 * Limits the work that a write transaction causes on every member and on replay: its compares and range deletions. They
 * decide what is written, so apply cannot cut them short. Instead a transaction with many of them is priced before it is
 * proposed, over all its branches.
 */
import type { Compare, DeleteRangeRequest, TxnRequest } from "../../proto/gen/etcdserverpb.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import { keyRange } from "../mvcc/key.ts";
import { NEWEST, type StoreView } from "../mvcc/store.ts";
import { holds } from "./compare.ts";
import { ReadBudget } from "./read-budget.ts";

/** Up to here a transaction is proposed unpriced: it passes over the store a few times at worst. */
const UNPRICED_RANGES = 8;
const UNPRICED_COMPARES = 128;

interface Work {
  readonly compares: Compare[];
  readonly rangeDeletions: DeleteRangeRequest[];
  puts: number;
}

/** Whether `admit` has to be asked; looks only at the request. */
export function needsAdmission(request: TxnRequest): boolean {
  const { compares, rangeDeletions } = workOf(request);
  let ranges = rangeDeletions.length;
  for (const { rangeEnd } of compares) if (rangeEnd.length > 0) ranges++;
  return ranges > UNPRICED_RANGES || compares.length > UNPRICED_COMPARES;
}

/** Null if its compares and deletions read no more than `readMaxBytes` of the present state. */
export function admit(view: StoreView, request: TxnRequest, readMaxBytes: number): EtcdError | null {
  const { compares, rangeDeletions, puts } = workOf(request);
  const reads = new ReadBudget(view, readMaxBytes);
  // Each deletion may also pass over the keys that the transaction itself adds.
  reads.visit(puts * rangeDeletions.length);
  for (const compare of compares) holds(reads, compare);
  for (const { key, rangeEnd } of rangeDeletions) reads.count(keyRange(key, rangeEnd), NEWEST);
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
