/** What the history says about the lifetime of each lease that has keys. */
import { classifyError } from "../../model/etcd-errors.ts";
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
  /** Whether it may have been granted before the history, and so have keys that no response shows on it. */
  readonly isOlder: boolean;
}

/** The leases that puts name, by id. Those in `older` may have had a lifetime that began before the history. */
export function leasesOf(history: IndexedHistory, older: ReadonlySet<string>): ReadonlyMap<string, Lease> {
  const { operations } = history;
  const leases = new Map<string, Lease>();
  const attach = (id: string, key: Key | null, put: number, isAcknowledged: boolean): void => {
    const fresh = { lastPut: 0, origin: put, grantedNs: 0, endsFromNs: 0, revocation: -1, grants: 0 };
    const lease = leases.get(id) ?? { keys: new Set<Key>(), isOlder: older.has(id), ...fresh };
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
  for (const key of history.store.loaded) {
    for (const { lease } of key.changes) if (lease) attach(lease, key, -1, false);
    for (const { lease } of key.firstSeen ?? []) if (lease) attach(lease, key, -1, false);
  }
  for (const { id } of history.past?.leases ?? []) attach(id, null, -1, false);
  const clocks = new MemberClocks(history.recorded);
  for (const [id, own] of Map.groupBy(history.recorded.leases, ({ lease }) => lease)) {
    const lease = leases.get(id);
    if (lease === undefined) continue;
    addRenewals(lease, own, clocks);
    if (!lease.isOlder) continue;
    lease.grantedNs = 0;
    if (lease.grants > 0) Object.assign(lease, { grants: lease.grants + 1, endsFromNs: 0 });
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

/**
 * The ids that may have been granted before a history which began in a used store. That is `likely` for the lease of an
 * older key, and for one that the history never grants. It is `possible` if a request names the lease before its grant
 * is acknowledged.
 */
export function olderLeasesOf(history: IndexedHistory): Record<"likely" | "possible", readonly string[]> {
  const { operations, entries, store, recorded } = history;
  const isGrant = ({ action, outcome }: LeaseRecord): boolean => action === "grant" && outcome.kind === "ok";
  const grantedNs = new Map<string, number>();
  for (const { lease, endNs } of recorded.leases.filter(isGrant))
    grantedNs.set(lease, Math.min(endNs, grantedNs.get(lease) ?? Infinity));
  const older = new Set<string>();
  const note = (id: string | null | undefined, startNs: number): void => {
    if (id && startNs <= (grantedNs.get(id) ?? Infinity)) older.add(id);
  };
  const ofOlderKeys = new Set(Array.from(store.loaded, (key) => key.current?.lease));
  for (const id of ofOlderKeys) note(id, -Infinity);
  // A request that failed has had no effect on an earlier lifetime.
  for (const { lease, action, outcome, startNs } of recorded.leases)
    if (action !== "grant" && outcome.kind !== "failed") note(lease, startNs);
  for (let row = 0; row < operations.length; row++)
    if (!operations.isGet(row) && history.outcome(row) !== "failed") note(operations.lease(row), history.startNs(row));
  for (const [at, { call }] of entries.entries())
    for (const step of call === null ? [] : simpleCalls(call)) {
      if (step.kind !== "put" || history.outcome(operations.length + at) === "failed") continue;
      note(step.lease, history.startNs(operations.length + at));
      // After such a put, the first response with the key's lease may show the one that it had before the history.
      const key = store.key(step.key);
      if (step.ignoreLease && key.current?.lease == null)
        for (const { lease } of key.firstSeen ?? []) note(lease, -Infinity);
    }
  const attempted = new Set(recorded.leases.flatMap(({ action, lease }) => (action === "grant" ? lease : [])));
  const isLikely = (id: string): boolean => ofOlderKeys.has(id) || !attempted.has(id);
  return { likely: [...older].filter(isLikely), possible: [...older].filter((id) => !isLikely(id)) };
}

function addRenewals(lease: Lease, own: readonly LeaseRecord[], { untilNs }: MemberClocks): void {
  // A grant that is refused because the lease exists is no evidence that it did not.
  const attempts = own.filter(
    ({ action, outcome }) =>
      action === "grant" && !(outcome.kind === "failed" && classifyError(outcome.reason) === "lease-exists"),
  );
  const grants = attempts.filter(({ outcome }) => outcome.kind !== "failed");
  const lowest = (times: readonly number[]): number => times.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY);
  lease.grants = grants.length;
  if (attempts.length > 0) lease.grantedNs = lowest(grants.map(({ startNs }) => startNs));
  // A keepalive does not say which lifetime it renews, but each of them lasts for the TTL of its grant.
  lease.endsFromNs =
    grants.length > 1 ? lowest(grants.map(untilNs)) : own.reduce((ns, record) => Math.max(ns, untilNs(record)), 0);
}
