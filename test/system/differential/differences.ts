/**
 * Every known difference between etcd 3.4.23 and the newest release, which etcd-ts follows, each with its reason. If
 * only the reply differs, `mask` removes the difference from both replies. If the effect differs, the request is not
 * sent to 3.4.23.
 */
import type { RangeRequest, TxnRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { AlarmType, SortOrder, SortTarget } from "../../../src/proto/gen/etcdserverpb.ts";
import type { RaisedAlarms } from "./alarms.ts";
import type { Reply } from "./reply.ts";
import { resolve, type Step } from "./step.ts";

/** What the comparison knows about the servers' state. */
export interface ServerState {
  readonly alarms: RaisedAlarms;
  /** The current revision. */
  readonly newest: number;
  /** The compacted revision, or -1 if there was no compaction. */
  readonly compacted: number;
  /** The revisions of all compactions. */
  readonly compactions: ReadonlySet<number>;
}

export interface KnownDifference {
  readonly title: string;
  readonly reason: string;
  /** Returns true if the step must not be sent to 3.4.23. */
  readonly skips?: (step: Step, state: ServerState) => boolean;
  /** Returns the reply without the part that differs. */
  readonly mask?: (step: Step, reply: Reply) => Reply;
}

export const DIFFERENCES_TO_3_4: readonly KnownDifference[] = [
  {
    title: "unknown sort orders and targets are accepted",
    reason: "rejected since 3.5, so a transaction that contains such a range would have a different effect",
    skips: (step) => rangesOf(step).some(hasUnknownSort),
  },
  {
    title: "a transaction with two invalid operations reports the other one",
    reason: "3.4 checks the chosen branch's puts before its ranges; since 3.5 operations are checked in order",
    mask: (step, reply) => (step.kind === "txn" && isBranchError(reply) ? BRANCH_REJECTED : reply),
  },
  {
    title: "puts in nested transactions succeed while the NOSPACE alarm is active",
    reason: "they count against the quota only since 3.5",
    skips: (step, { alarms }) =>
      alarms.isRaised(AlarmType.NOSPACE) && step.kind === "txn" && !hasPut(step.request) && hasNestedPut(step.request),
  },
  {
    title: "with two alarm types, only the last one raised is enforced, and disarming either lifts both",
    reason: "each alarm replaced the previous one's applier; since 3.6 all active alarms are enforced together",
    skips: (step, { alarms }) =>
      rejectingAlarm(step, (kind) => alarms.isRaised(kind)) !==
      rejectingAlarm(step, (kind) => alarms.enforcedByOld === kind),
  },
  {
    title: "keys-only ranges include leases",
    reason: "since 3.7 they are served from the key index, which does not store leases",
    mask: (step, reply) => withoutLeases(step, reply),
  },
  {
    title: "Status has no quota and no downgrade information",
    reason: "new in 3.6",
    mask: (step, reply) => without(step.kind === "status", reply, ["dbSizeQuota", "downgradeInfo"]),
  },
  {
    title: "HashKV does not report the revision that it hashed",
    reason: "new in 3.6",
    mask: (step, reply) => without(step.kind === "hashKv", reply, ["hashRevision"]),
  },
  {
    title: "HashKV at the revision of a compaction fails",
    reason: "3.4.23 does not keep the hashes of recent compactions",
    skips: (step, { newest, compactions }) =>
      step.kind === "hashKv" && compactions.has(resolve(step.request.revision, newest)),
  },
  {
    title: "Alarm responses have no header",
    reason: "set since 3.5",
    mask: (step, reply) => without(step.kind === "alarm", reply, ["header"]),
  },
  {
    title: "a watch from a negative revision is created, and later cancelled as compacted",
    reason: "since 3.5 it is rejected immediately",
    skips: (step, { newest }) =>
      step.kind === "watch" && step.request.creates.some((create) => resolve(create.startRevision, newest) < 0),
  },
  {
    title: "a watch from the compacted revision misses the deletions of that revision",
    reason: "etcd issue 18089: compaction removed that revision's tombstones; fixed in 3.4.34 and 3.5.16",
    skips: (step, { newest, compacted }) =>
      step.kind === "watch" &&
      step.request.creates.some((create) => resolve(create.startRevision, newest) === compacted),
  },
  {
    title: "RangeStream does not exist",
    reason: "new in 3.7",
    skips: ({ kind }) => kind === "rangeStream",
  },
];

const BRANCH_REJECTED: Reply = { error: { code: 0, message: "the chosen branch is invalid" }, response: null };
const BRANCH_ERRORS: ReadonlySet<string> = new Set([
  "etcdserver: requested lease not found",
  "etcdserver: key not found",
  "etcdserver: mvcc: required revision has been compacted",
  "etcdserver: mvcc: required revision is a future revision",
]);

export function without(applies: boolean, reply: Reply, fields: readonly string[]): Reply {
  if (!applies || reply.error !== null) return reply;
  const kept = Object.entries(reply.response).filter(([name]) => !fields.includes(name));
  return { error: null, response: Object.fromEntries(kept) };
}

/** Removes the lease from key-values that have an empty value. The leases of all others are still compared. */
function withoutLeases({ kind }: Step, reply: Reply): Reply {
  if ((kind !== "range" && kind !== "txn") || reply.error !== null) return reply;
  return { error: null, response: withoutLease(reply.response) as object };
}

function withoutLease(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutLease);
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  const fields = Object.entries(value).map(([name, field]) => [name, withoutLease(field)] as const);
  const hasNoValue = "lease" in value && "value" in value && (value.value as Uint8Array).length === 0;
  return Object.fromEntries(hasNoValue ? fields.filter(([name]) => name !== "lease") : fields);
}

function isBranchError({ error }: Reply): boolean {
  return error !== null && BRANCH_ERRORS.has(error.message);
}

/** Returns the alarm type that rejects the step, among those that `isEnforced` accepts, or null. */
function rejectingAlarm(step: Step, isEnforced: (kind: AlarmType) => boolean): AlarmType | null {
  if (isProposed(step) && isEnforced(AlarmType.CORRUPT)) return AlarmType.CORRUPT;
  return grows(step) && isEnforced(AlarmType.NOSPACE) ? AlarmType.NOSPACE : null;
}

/** Whether the step goes through the Raft log. */
function isProposed(step: Step): boolean {
  if (step.kind === "txn") {
    const { success, failure } = step.request;
    return [...success, ...failure].some(({ request }) => request?.kind !== "requestRange");
  }
  return grows(step) || ["deleteRange", "compact", "leaseRevoke"].includes(step.kind);
}

function grows(step: Step): boolean {
  if (step.kind === "txn") return hasPut(step.request) || hasNestedPut(step.request);
  return ["put", "leaseGrant", "briefLease"].includes(step.kind);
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
  if (step.kind === "range") return [step.request];
  return step.kind === "txn" ? rangesIn(step.request) : [];
}

function rangesIn({ success, failure }: TxnRequest): readonly RangeRequest[] {
  return [...success, ...failure].flatMap(({ request }) => {
    if (request?.kind === "requestRange") return [request.value];
    return request?.kind === "requestTxn" ? rangesIn(request.value) : [];
  });
}
