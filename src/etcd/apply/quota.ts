/**
 * Estimates how many bytes a request adds to the store, as etcd does for its quota. A request of cost 0 is never
 * rejected for lack of space.
 */
import type { PutRequest, TxnRequest } from "../../proto/gen/etcdserverpb.ts";

const KEY_OVERHEAD_BYTES = 256;
export const LEASE_COST_BYTES = 64;

export function costOfPut({ key, value }: PutRequest): number {
  return KEY_OVERHEAD_BYTES + key.length + value.length;
}

/** The cost of the transaction's more expensive branch. */
export function costOfTxn({ success, failure }: TxnRequest): number {
  return Math.max(costOfOperations(success), costOfOperations(failure));
}

function costOfOperations(operations: TxnRequest["success"]): number {
  let cost = 0;
  for (const { request } of operations) {
    if (request?.kind === "requestPut") cost += costOfPut(request.value);
    else if (request?.kind === "requestTxn") cost += costOfTxn(request.value);
  }
  return cost;
}
