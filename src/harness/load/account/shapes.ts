/** Tells the shape of a request from its message, and which errors a correct store may respond to it with. */
import { type GrpcError, StatusCode } from "../../../grpc/status.ts";
import type {
  DeleteRangeRequest,
  LeaseGrantRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from "../../../proto/gen/etcdserverpb.ts";
import { Election, KV, Lease, Lock } from "../../../proto/gen/rpc.ts";
import type { KnownShape } from "../../model/account.ts";
import { classifyError, type ErrorClass, isBackpressure } from "../../model/etcd-errors.ts";

const BY_METHOD: ReadonlyMap<string, KnownShape> = new Map([
  [KV.RangeStream.path, "range-stream"],
  [KV.Compact.path, "compaction"],
  [Lease.LeaseGrant.path, "lease-grant"],
  [Lease.LeaseKeepAlive.path, "lease-keepalive"],
  [Lease.LeaseTimeToLive.path, "lease-time-to-live"],
  [Lease.LeaseRevoke.path, "lease-revoke"],
  [Lock.Lock.path, "lock"],
  [Lock.Unlock.path, "unlock"],
  [Election.Campaign.path, "campaign"],
  [Election.Proclaim.path, "proclaim"],
  [Election.Leader.path, "leader"],
  [Election.Observe.path, "observe"],
  [Election.Resign.path, "resign"],
]);

/** The shapes that etcd may leave unanswered: waits in a queue, and progress requests on a stream that lags. */
const MAY_BE_SILENT: ReadonlySet<string> = new Set<KnownShape>(["lock", "campaign", "observe", "watch-progress"]);

const OUT_OF_HISTORY: readonly ErrorClass[] = ["compacted", "future-revision"];
/** A waiter watches the key ahead of it from a past revision, and etcd gives up if that has been compacted. */
const WAIT_ENDED: readonly ErrorClass[] = ["lease-not-found", "session-expired", "compacted"];

/** The errors that depend on the store's state, by the method whose requests can meet that state. */
const STATE_ERRORS: ReadonlyMap<string, readonly ErrorClass[]> = new Map([
  [KV.Compact.path, OUT_OF_HISTORY],
  [Lease.LeaseRevoke.path, ["lease-not-found"]],
  [Lock.Lock.path, WAIT_ENDED],
  // etcd-ts tells a candidate whose lease expired in the queue that it does not lead.
  [Election.Campaign.path, [...WAIT_ENDED, "not-election-leader"]],
  [Election.Proclaim.path, ["not-election-leader", "lease-not-found"]],
  [Election.Leader.path, ["no-election-leader"]],
]);

/** The codes with which etcd rejects a request for what it asks, as opposed to failing to serve it. */
const REJECTIONS: readonly number[] = [
  StatusCode.INVALID_ARGUMENT,
  StatusCode.NOT_FOUND,
  StatusCode.ALREADY_EXISTS,
  StatusCode.PERMISSION_DENIED,
  StatusCode.RESOURCE_EXHAUSTED,
  StatusCode.FAILED_PRECONDITION,
  StatusCode.OUT_OF_RANGE,
  StatusCode.UNIMPLEMENTED,
  StatusCode.UNAUTHENTICATED,
];

/** The shape of `request`, a message of the method at `path`. For a method without one, its name: "Auth/UserAdd". */
export function shapeOf(path: string, request: unknown): string {
  if (path === KV.Range.path) return rangeShape(request as RangeRequest);
  if (path === KV.Put.path) return (request as PutRequest).lease === 0n ? "put" : "put-with-lease";
  if (path === KV.DeleteRange.path)
    return (request as DeleteRangeRequest).rangeEnd.length === 0 ? "delete" : "range-delete";
  if (path === KV.Txn.path) return txnShape(request as TxnRequest);
  return BY_METHOD.get(path) ?? path.slice(path.lastIndexOf(".") + 1);
}

export function mayBeSilent(shape: string): boolean {
  return MAY_BE_SILENT.has(shape);
}

/**
 * Whether a correct store can respond to this request with this error. The safety checks decide whether the store's
 * state justified it.
 */
export function isExpectedError(path: string, request: unknown, error: GrpcError): boolean {
  const errorClass = classifyError(error.message);
  if (path === KV.Range.path) return canFail({ kind: "requestRange", value: request as RangeRequest }, errorClass);
  if (path === KV.Put.path) return canFail({ kind: "requestPut", value: request as PutRequest }, errorClass);
  if (path === KV.Txn.path) return canFail({ kind: "requestTxn", value: request as TxnRequest }, errorClass);
  // RangeStream is new in etcd 3.7, and its clients fall back to Range.
  if (path === KV.RangeStream.path)
    return error.code === StatusCode.UNIMPLEMENTED || isExpectedError(KV.Range.path, request, error);
  if (path === Lease.LeaseGrant.path) return (request as LeaseGrantRequest).id !== 0n && errorClass === "lease-exists";
  return STATE_ERRORS.get(path)?.includes(errorClass) ?? false;
}

/** Whether this is a transaction without a put in any branch, which a full store must still serve. */
export function isTxnWithoutPut(path: string, request: unknown): boolean {
  return path === KV.Txn.path && !hasPut(request as TxnRequest);
}

function hasPut({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].some(
    ({ request }) => request?.kind === "requestPut" || (request?.kind === "requestTxn" && hasPut(request.value)),
  );
}

/** Whether the store refused the request itself. A plugin may send such a request on purpose. */
export function isRejection(error: GrpcError): boolean {
  return REJECTIONS.includes(error.code) && !isBackpressure(error.message);
}

function canFail(operation: RequestOp["request"], errorClass: ErrorClass): boolean {
  switch (operation?.kind) {
    case "requestRange":
      return operation.value.revision > 0 && OUT_OF_HISTORY.includes(errorClass);
    case "requestPut": {
      const { lease, ignoreValue, ignoreLease } = operation.value;
      return (
        (lease !== 0n && errorClass === "lease-not-found") ||
        ((ignoreValue || ignoreLease) && errorClass === "key-not-found")
      );
    }
    case "requestTxn":
      return [...operation.value.success, ...operation.value.failure].some(({ request }) =>
        canFail(request, errorClass),
      );
    default:
      return false;
  }
}

function rangeShape({ rangeEnd, revision, limit, countOnly, serializable }: RangeRequest): KnownShape {
  if (revision > 0) return limit > 0 ? "later-page" : "historical-read";
  if (serializable) return "get-serializable";
  if (countOnly) return "count";
  if (rangeEnd.length === 0) return "get-linearizable";
  return limit > 0 ? "first-page" : "range";
}

function txnShape({ success, failure }: TxnRequest): KnownShape {
  const branches = [success, failure].map((branch) => branch.map(({ request }) => request?.kind));
  const kinds = branches.flat();
  if (kinds.includes("requestTxn")) return "nested-txn";
  if (branches.some((branch) => branch.filter((kind) => kind !== "requestRange").length > 1)) return "multi-write-txn";
  if (kinds.includes("requestPut")) return "update";
  return kinds.includes("requestDeleteRange") ? "remove" : "read-only-txn";
}
