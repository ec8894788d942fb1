/** What the history says about the lifetime of each lease that has keys. */
import { groupBy } from "../../../base/group-by.ts";
import type { LeaseRecord } from "../../model/history.ts";
import { MemberClocks } from "../member-clocks.ts";
import type { Key } from "../model/store.ts";
import { simpleCalls } from "./calls.ts";
import type { IndexedHistory } from "./history.ts";

export interface Lease {
  /** The keys that any request may attach to it. */
  readonly keys: Set<Key>;
  /** The highest revision of an acknowledged put that attaches a key. */
  lastPut: number;
  /** Its grant as an index of `IndexedHistory`, or else the first put that names it. */
  origin: number;
  /** The earliest time at which it can exist: 0 without a recorded grant, infinite if all grants failed. */
  grantedNs: number;
  /** The earliest time at which it can end, by expiry or by a revocation of unknown outcome. */
  endsFromNs: number;
  /** Its acknowledged revocation as an index of `IndexedHistory`, or -1. */
  revocation: number;
  /** How many times it may have been granted. Ids can be reused, and the model follows only a single lifetime. */
  grants: number;
}

/** The leases that puts name, by id. */
export function leasesOf(history: IndexedHistory): ReadonlyMap<string, Lease> {
  const { operations } = history;
  const leases = new Map<string, Lease>();
  const attach = (id: string, key: Key | null, put: number, isAcknowledged: boolean): void => {
    const fresh = { lastPut: 0, origin: put, grantedNs: 0, endsFromNs: 0, revocation: -1, grants: 0 };
    const lease = leases.get(id) ?? { keys: new Set<Key>(), ...fresh };
    leases.set(id, lease);
    if (key !== null) lease.keys.add(key);
    if (isAcknowledged) lease.lastPut = Math.max(lease.lastPut, history.revision(put));
  };
  for (let row = 0; row < operations.length; row++)
    if (!operations.isGet(row) && operations.lease(row) !== "")
      attach(operations.lease(row), history.keyOf(operations.key.get(row)), row, true);
  for (const [at, { call }] of history.entries.entries())
    for (const step of call === null ? [] : simpleCalls(call))
      if (step.kind === "put" && step.lease)
        attach(step.lease, history.store.key(step.key), operations.length + at, step === call);
  for (const key of history.store.loaded) for (const { lease } of key.changes) if (lease) attach(lease, key, -1, false);
  for (const { id } of history.past?.leases ?? []) attach(id, null, -1, false);
  const clocks = new MemberClocks(history.recorded);
  for (const [id, own] of groupBy(history.recorded.leases, ({ lease }) => lease)) {
    const lease = leases.get(id);
    if (lease !== undefined) addRenewals(lease, own, clocks);
  }
  for (const [at, { record, revision }] of history.entries.entries()) {
    const lease = record.type === "lease" && record.outcome.kind !== "failed" ? leases.get(record.lease) : undefined;
    if (lease === undefined || record.type !== "lease" || record.action === "time-to-live") continue;
    if (record.action === "grant") lease.origin = operations.length + at;
    else if (revision > 0 && lease.grants === 1 && lease.revocation >= 0) continue;
    else if (revision > 0 && lease.grants <= 1) lease.revocation = operations.length + at;
    else lease.endsFromNs = Math.min(lease.endsFromNs, record.startNs);
  }
  return leases;
}

function addRenewals(lease: Lease, own: readonly LeaseRecord[], { untilNs }: MemberClocks): void {
  const attempts = own.filter(({ action }) => action === "grant");
  const grants = attempts.filter(({ outcome }) => outcome.kind !== "failed");
  const lowest = (times: readonly number[]): number => times.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY);
  lease.grants = grants.length;
  if (attempts.length > 0) lease.grantedNs = lowest(grants.map(({ startNs }) => startNs));
  // A keepalive does not say which lifetime it renews, but each of them lasts for the TTL of its grant.
  lease.endsFromNs =
    grants.length > 1 ? lowest(grants.map(untilNs)) : own.reduce((ns, record) => Math.max(ns, untilNs(record)), 0);
}
