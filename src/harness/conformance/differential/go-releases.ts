/**
 * The known differences between releases of Go etcd, and the requests that provoke its open bugs. If only a field
 * differs, that field is not compared. If the effect differs, neither build gets the request.
 */
import {
  AlarmType,
  type RangeRequest,
  SortOrder,
  SortTarget,
  type TxnRequest,
} from "../../../proto/gen/etcdserverpb.ts";
import { KV, Lease, Maintenance } from "../../../proto/gen/rpc.ts";
import { hasChange, knownIssuesOf } from "../../policy/known-issues.ts";
import type { Change, Tolerance } from "./compare.ts";
import { type StoreState, startRevisions } from "./state.ts";
import { isCallOf, operationsOf, requestsTo, resolve, type Step } from "./step.ts";

interface ReleaseChange extends Partial<Tolerance> {
  /** The first releases that have the change, as `hasChange` takes them. */
  readonly since: readonly string[];
}

const [V3_5, V3_6, V3_7] = [["3.5.0-alpha.0"], ["3.6.0-alpha.0"], ["3.7.0-alpha.0"]];
const BRANCH_ERROR = /requested lease not found|key not found|mvcc: required revision/;

const CHANGES: readonly ReleaseChange[] = [
  // Unknown sort orders and targets are rejected.
  { since: V3_5, skips: (step) => rangesOf(step).some(hasUnknownSort) },
  // A transaction's operations are checked in order. Before, its puts were checked before its ranges.
  {
    since: V3_5,
    ignores: (step, { replies }) =>
      isCallOf(step, KV.Txn) && replies.every((reply) => BRANCH_ERROR.test(JSON.stringify(reply["error"] ?? ""))),
  },
  // Puts in nested transactions count against the quota.
  {
    since: V3_5,
    skips: (step, { alarms }) =>
      alarms.isRaised(AlarmType.NOSPACE) && requestsTo(KV.Txn, step).some((txn) => !hasPut(txn) && hasNestedPut(txn)),
  },
  // A write that NOSPACE rejects stays rejected. Before, a restart could apply it: a deletion stored the consistent
  // index while the alarm was active, but disarming did not, so the entries in between were replayed without the alarm.
  // The conformance row `maintenance.alarm` still tests that the alarm blocks writes.
  {
    since: V3_5,
    skips: (step, { alarms, mayApplyAgain }) => mayApplyAgain && alarms.isRaised(AlarmType.NOSPACE) && grows(step),
  },
  // All active alarms are enforced. Before, only the last one raised was, and disarming either lifted both.
  {
    since: V3_6,
    skips: (step, { alarms }) =>
      rejectingAlarm(step, (kind) => alarms.isRaised(kind)) !==
      rejectingAlarm(step, (kind) => alarms.enforcedByOld === kind),
  },
  // Keys-only ranges are served from the key index, which has no leases.
  {
    since: V3_7,
    ignores: (step, { field }) => /(^|\.)kvs\.lease$/.test(field) && rangesOf(step).some(({ keysOnly }) => keysOnly),
  },
  { since: V3_6, ignores: addedFields(Maintenance.Status, "dbSizeQuota", "downgradeInfo") },
  { since: V3_6, ignores: addedFields(Maintenance.HashKV, "hash_revision") },
  { since: V3_5, ignores: addedFields(Maintenance.Alarm, "header") },
  // The hashes of recent compactions are kept. Before, HashKV failed at their revisions.
  { since: V3_5, skips: (step, state) => hashedRevisions(step, state).some((at) => state.compactions.has(at)) },
  // A watch from a negative revision is rejected. Before, it was created and later cancelled (etcd issue 20693).
  {
    since: ["3.4.38", "3.5.24", "3.6.6", "3.7.0-beta.0"],
    skips: (step, state) => startRevisions(step, state).some((start) => start < 0),
  },
  // A watch from the compacted revision gets that revision's deletions (etcd issue 18089).
  {
    since: ["3.4.34", "3.5.16", "3.6.0-rc.0"],
    skips: (step, state) => startRevisions(step, state).includes(state.compacted),
  },
];

/** What to leave out between two builds with these versions of Go etcd. Any other store follows the newest release. */
export function toleranceBetween(versions: readonly (string | undefined)[]): Tolerance {
  const goVersions = versions.filter((version) => version !== undefined);
  const changes = CHANGES.filter(
    ({ since }) => goVersions.filter((version) => !hasChange(version, since)).length === 1,
  );
  const splitsTxns = goVersions.some((version) => knownIssuesOf(version).includes("compacted-read-in-txn"));
  return {
    skips: (step, state) =>
      hashedRevisions(step, state).some((revision) => state.unstableHashes.has(revision)) ||
      (goVersions.length > 0 && provokesBug(step, state)) ||
      (splitsTxns && state.mayApplyAgain && writesAndMisreads(step, state)) ||
      changes.some(({ skips }) => skips?.(step, state)),
    ignores: (step, change) => changes.some(({ ignores }) => ignores?.(step, change)),
  };
}

/**
 * Go etcd treats a key that one transaction deleted and put again as deleted at that revision (etcd issue 22376).
 * Compacting there loses the key and a later read crashes the server; a hash there may include compacted changes.
 */
function provokesBug(step: Step, { replaced, newest }: StoreState): boolean {
  const requests = [...requestsTo(KV.Compact, step), ...requestsTo(Maintenance.HashKV, step)];
  return requests.some(({ revision }) => replaced.has(resolve(revision, newest) || newest));
}

/** Other members, and one that replays its log, apply such a transaction although it has failed (etcd issue 18667). */
function writesAndMisreads(step: Step, { newest, compacted }: StoreState): boolean {
  const revisions = rangesOf(step).map(({ revision }) => resolve(revision, newest));
  return (
    isProposed(step) && revisions.some((revision) => revision !== 0 && (revision < compacted || revision > newest))
  );
}

function addedFields(method: { readonly path: string }, ...fields: readonly string[]): Tolerance["ignores"] {
  return (step: Step, { field }: Change) => isCallOf(step, method) && fields.includes(field);
}

function hashedRevisions(step: Step, { newest }: StoreState): readonly number[] {
  return requestsTo(Maintenance.HashKV, step).map(({ revision }) => resolve(revision, newest));
}

/** Returns the alarm type that rejects the step, among those that `isEnforced` accepts, or null. */
function rejectingAlarm(step: Step, isEnforced: (kind: AlarmType) => boolean): AlarmType | null {
  if (isProposed(step) && isEnforced(AlarmType.CORRUPT)) return AlarmType.CORRUPT;
  return grows(step) && isEnforced(AlarmType.NOSPACE) ? AlarmType.NOSPACE : null;
}

/** Whether the step goes through the Raft log. */
function isProposed(step: Step): boolean {
  const operations = requestsTo(KV.Txn, step).flatMap((txn) => [...operationsOf(txn)]);
  if (operations.some((operation) => operation?.kind !== "requestRange")) return true;
  return grows(step) || isCallOf(step, KV.DeleteRange, KV.Compact, Lease.LeaseRevoke);
}

function grows(step: Step): boolean {
  return (
    isCallOf(step, KV.Put, Lease.LeaseGrant) || requestsTo(KV.Txn, step).some((txn) => hasPut(txn) || hasNestedPut(txn))
  );
}

/** Whether either branch has a put, not counting nested transactions. */
function hasPut({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].some(({ request }) => request?.kind === "requestPut");
}

function hasNestedPut({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].some(
    ({ request }) => request?.kind === "requestTxn" && (hasPut(request.value) || hasNestedPut(request.value)),
  );
}

function hasUnknownSort({ sortOrder, sortTarget }: RangeRequest): boolean {
  const orders: readonly number[] = Object.values(SortOrder);
  const targets: readonly number[] = Object.values(SortTarget);
  return !orders.includes(sortOrder) || !targets.includes(sortTarget);
}

/** Returns all range requests of a step, including those inside transactions. */
function rangesOf(step: Step): readonly RangeRequest[] {
  const operations = requestsTo(KV.Txn, step).flatMap((txn) => [...operationsOf(txn)]);
  const nested = operations.flatMap((operation) => (operation?.kind === "requestRange" ? operation.value : []));
  return [...requestsTo(KV.Range, step), ...nested];
}
