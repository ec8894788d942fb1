/** Applies Put and DeleteRange to the store's open revision; the caller commits. */
import type { DeleteRangeRequest, DeleteRangeResponse, PutRequest, PutResponse } from "../../proto/gen/etcdserverpb.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import { NO_LEASE } from "../lease/leases.ts";
import type { StoredKeyValue } from "../model.ts";
import { keyRange } from "../mvcc/key.ts";
import type { MvccStore } from "../mvcc/store.ts";
import { NEWEST, type StoreView } from "../mvcc/view.ts";
import type { MakeHeader } from "./header.ts";
import type { ReadBudget } from "./read-budget.ts";

/** Whether a lease exists. */
export type HasLease = (id: bigint) => boolean;

/**
 * Checks a put against the current state (its lease, and the key that `ignoreValue` or `ignoreLease` needs). Returns
 * null if the put may run.
 */
export function checkPut(view: StoreView, hasLease: HasLease, request: PutRequest): EtcdError | null {
  if (request.lease !== NO_LEASE && !hasLease(request.lease)) return ETCD_ERRORS.leaseNotFound;
  const needsPrevious = request.ignoreValue || request.ignoreLease;
  return needsPrevious && view.get(request.key, NEWEST) === null ? ETCD_ERRORS.keyNotFound : null;
}

export function applyPut(
  store: MvccStore,
  hasLease: HasLease,
  request: PutRequest,
  makeHeader: MakeHeader,
): PutResponse | EtcdError {
  return checkPut(store, hasLease, request) ?? runPut(store, request, makeHeader);
}

/**
 * Runs a put that passed `checkPut`. If its transaction has deleted the key since, `ignoreValue` and `ignoreLease` keep
 * an empty value and no lease (Go etcd panics on such a transaction).
 */
export function runPut(store: MvccStore, request: PutRequest, makeHeader: MakeHeader): PutResponse {
  let { value, lease } = request;
  if (request.ignoreValue || request.ignoreLease) {
    const kept = store.get(request.key, NEWEST);
    if (request.ignoreValue) value = kept?.value ?? value;
    if (request.ignoreLease) lease = kept?.lease ?? lease;
  }
  const previous = store.put(request.key, value, lease);
  return { header: makeHeader(store.writeRevision), prevKv: request.prevKv ? previous : null };
}

/**
 * Deletes the whole range, whatever the read budget. The budget limits only the previous key-values in the response.
 */
export function applyDeleteRange(
  store: MvccStore,
  request: DeleteRangeRequest,
  makeHeader: MakeHeader,
  reads: ReadBudget,
): DeleteRangeResponse {
  const prevKvs: StoredKeyValue[] = [];
  const deleted = store.deleteRange(keyRange(request.key, request.rangeEnd), (previous) => {
    if (!request.prevKv) return;
    reads.keep(previous);
    if (!reads.isExceeded) prevKvs.push(previous);
  });
  return { header: makeHeader(store.writeRevision), deleted, prevKvs };
}
