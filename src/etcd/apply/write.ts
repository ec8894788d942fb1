/** Applies Put and DeleteRange to the store's open revision, and to the leases' keys; the caller commits both. */
import type { DeleteRangeRequest, DeleteRangeResponse, PutRequest, PutResponse } from "../../proto/gen/etcdserverpb.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import { type Leases, NO_LEASE } from "../lease/leases.ts";
import type { StoredKeyValue } from "../model.ts";
import { type KeyRange, keyRange } from "../mvcc/key.ts";
import type { DeletedSlice, MvccStore } from "../mvcc/store.ts";
import { NEWEST } from "../mvcc/view.ts";
import { EncodedDeleteRange, encodePrevKvs } from "./encoded-responses.ts";
import type { MakeHeader } from "./header.ts";
import type { ReadBudget } from "./read-budget.ts";
import type { SliceMeter, Slices } from "./slices.ts";

/** What writes change, and the meter of the slice that they run in. */
export interface WriteState {
  readonly store: MvccStore;
  readonly leases: Leases;
  readonly meter: SliceMeter;
}

/**
 * Checks a put against the current state (its lease, and the key that `ignoreValue` or `ignoreLease` needs). Returns
 * null if the put may run.
 */
export function checkPut({ store, leases }: WriteState, request: PutRequest): EtcdError | null {
  if (request.lease !== NO_LEASE && leases.get(request.lease) === null) return ETCD_ERRORS.leaseNotFound;
  const needsPrevious = request.ignoreValue || request.ignoreLease;
  const isAbsent = needsPrevious && store.count(keyRange(request.key, NO_END), NEWEST) === 0;
  return isAbsent ? ETCD_ERRORS.keyNotFound : null;
}

const NO_END = new Uint8Array(0);

export function applyPut(state: WriteState, request: PutRequest, makeHeader: MakeHeader): PutResponse | EtcdError {
  return checkPut(state, request) ?? runPut(state, request, makeHeader);
}

/**
 * Runs a put that passed `checkPut`. If its transaction has deleted the key since, `ignoreValue` and `ignoreLease` keep
 * an empty value and no lease (Go etcd panics on such a transaction).
 */
export function runPut({ store, leases, meter }: WriteState, request: PutRequest, makeHeader: MakeHeader): PutResponse {
  let { value, lease } = request;
  if (request.ignoreValue || request.ignoreLease) {
    const kept = store.get(request.key, NEWEST);
    if (request.ignoreValue) value = kept?.value ?? value;
    if (request.ignoreLease) lease = kept?.lease ?? lease;
  }
  const previous = store.put(request.key, value, lease, leases.stage);
  // The previous version counts even if the response lacks it, because a watcher may ask for it.
  meter.spend(1, previous?.bytes ?? 0);
  return { header: makeHeader(store.writeRevision), prevKv: request.prevKv ? (previous?.read() ?? null) : null };
}

/**
 * Deletes the whole range, whatever the read budget. The budget limits only the previous key-values in the response.
 */
export function* applyDeleteRange(
  state: WriteState,
  request: DeleteRangeRequest,
  makeHeader: MakeHeader,
  reads: ReadBudget,
): Slices<DeleteRangeResponse> {
  let range = keyRange(request.key, request.rangeEnd);
  const pieces: Uint8Array[] = [];
  let deleted = 0;
  for (;;) {
    const prevKvs: StoredKeyValue[] = [];
    const slice = deleteSlice(state, range, request.prevKv && !reads.isExceeded ? prevKvs : null);
    for (const previous of prevKvs) reads.keep(previous);
    deleted += slice.deleted;
    if (slice.next === null && pieces.length === 0)
      return { header: makeHeader(state.store.writeRevision), deleted, prevKvs };
    if (prevKvs.length > 0) pieces.push(encodePrevKvs(prevKvs));
    if (slice.next === null) return new EncodedDeleteRange(makeHeader(state.store.writeRevision), deleted, pieces);
    range = { from: slice.next, to: range.to };
    yield;
  }
}

/** Deletes as many keys of a range as the slice has room for, and adds their last versions to `prevKvs`, if given. */
function deleteSlice(state: WriteState, range: KeyRange, prevKvs: StoredKeyValue[] | null): DeletedSlice {
  const { store, leases, meter } = state;
  const slice = store.deleteSlice(range, meter.left, prevKvs, leases.stage);
  meter.spend(slice.keys, slice.bytes, slice.scannedKeys);
  return slice;
}
