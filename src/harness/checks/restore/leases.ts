/** Tells which of the leases that a restore's source listed must be in the restored cluster. */

import type { LeaseRecord } from "../../model/history.ts";
import type { RestoredMetadata } from "../../model/restore.ts";

/**
 * The listed leases that can neither have been revoked before the state was saved, nor have expired by `restoredNs`.
 * `records` are those of the whole run, because a revocation that began before the loss may end long after it.
 */
export function survivingLeases(
  { leases, listedNs, savedNs }: RestoredMetadata,
  records: readonly LeaseRecord[],
  restoredNs: number,
): RestoredMetadata["leases"] {
  const byLease = Map.groupBy(records, ({ lease }) => unpadded(lease));
  const mayRevoke = ({ action, outcome, startNs }: LeaseRecord): boolean =>
    action === "revoke" && outcome.kind !== "failed" && startNs <= savedNs;
  // A later renewal may be missing from the saved state, which can hold a checkpoint of the remaining TTL.
  const outlastsRestore = ({ action, outcome, startNs, endNs }: LeaseRecord): boolean =>
    (action === "grant" || action === "keepalive") &&
    outcome.kind === "ok" &&
    endNs < listedNs &&
    startNs + outcome.ttlSeconds * 1e9 > restoredNs;
  return leases.filter(({ lease }) => {
    const own = byLease.get(unpadded(lease)) ?? [];
    return own.some(outlastsRestore) && !own.some(mayRevoke);
  });
}

function unpadded(lease: string): string {
  return lease.replace(/^0+/, "");
}
