/** Tells from the load's lease requests which leases the members must list, and which they must not. */

import type { LeaseRecord } from "../../model/history.ts";
import { ABSENT, type Expected, PRESENT } from "../../model/metadata.ts";
import { leaseEntry } from "./entries.ts";

/**
 * What holds from `startNs` to `endNs`. `records` may lack the oldest requests, but must have every revocation that
 * began after one of its grants. Keepalives are left to the check `lease`, which knows when to trust one.
 */
export function expectedLeases(records: readonly LeaseRecord[], startNs: number, endNs: number): Map<string, Expected> {
  const changes = records.filter(
    ({ action, outcome }) => (action === "grant" || action === "revoke") && outcome.kind !== "failed",
  );
  const isAcknowledged = (record: LeaseRecord): boolean => record.outcome.kind === "ok" && record.endNs < startNs;
  const expected = new Map<string, Expected>();
  for (const [entry, own] of Map.groupBy(changes, ({ lease }) => leaseEntry(lease))) {
    const [grant, regrant] = own.filter(({ action }) => action === "grant");
    if (regrant !== undefined) continue;
    const revocations = own.filter(({ action }) => action === "revoke");
    if (revocations.some((revocation) => isAcknowledged(revocation) && revocation.startNs > (grant?.endNs ?? 0)))
      expected.set(entry, { values: [ABSENT] });
    else if (grant !== undefined && revocations.length === 0 && isAcknowledged(grant) && expiryNs(grant) > endNs)
      expected.set(entry, { values: [PRESENT], grantedNs: grant.startNs });
  }
  return expected;
}

function expiryNs({ startNs, outcome }: LeaseRecord): number {
  return startNs + (outcome.kind === "ok" ? outcome.ttlSeconds * 1e9 : 0);
}
