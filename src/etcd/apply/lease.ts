/** Applies lease grants, revocations and checkpoints. The caller commits a revocation's deletes as one revision. */
import type {
  LeaseCheckpointRequest,
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
} from "../../proto/gen/etcdserverpb.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import type { Leases } from "../lease/leases.ts";
import type { MvccStore } from "../mvcc/store.ts";
import type { MakeHeader } from "./header.ts";
import type { Slices } from "./slices.ts";
import type { WriteState } from "./write.ts";

export function applyLeaseGrant(
  store: MvccStore,
  leases: Leases,
  { id, ttl }: LeaseGrantRequest,
  makeHeader: MakeHeader,
): LeaseGrantResponse | EtcdError {
  const error = leases.grant(id, ttl);
  return error ?? { header: makeHeader(store.revision), id, ttl, error: "" };
}

/** Revokes a lease and deletes its attached keys in key order. */
export function* applyLeaseRevoke(
  { store, leases, meter }: WriteState,
  { id }: LeaseRevokeRequest,
  makeHeader: MakeHeader,
): Slices<LeaseRevokeResponse | EtcdError> {
  if (leases.get(id) === null) return ETCD_ERRORS.leaseNotFound;
  for (const key of leases.release(id)) {
    if (meter.isFull) yield;
    const { keys, bytes, scannedKeys } = store.deleteKey(key);
    meter.spend(keys, bytes, scannedKeys);
  }
  leases.revoke(id);
  return { header: makeHeader(store.writeRevision) };
}

export function applyLeaseCheckpoint(leases: Leases, { checkpoints }: LeaseCheckpointRequest): void {
  for (const { id, remainingTtl } of checkpoints) leases.checkpoint(id, remainingTtl);
}
