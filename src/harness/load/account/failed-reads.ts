/** The failed reads of the load, which the recovery probe repeats because its own cover only a key or two. */
import type { Method } from "../../../base/codec.ts";
import { RangeRequest, type TxnRequest } from "../../../proto/gen/etcdserverpb.ts";
import { KV } from "../../../proto/gen/rpc.ts";
import { CANCELLED_REASON, NOT_CONNECTED_REASON } from "../../model/history.ts";
import type { OperationClass } from "../../model/operations.ts";

export interface FailedRead {
  readonly member: string;
  readonly method: Method<RangeRequest | TxnRequest, unknown>;
  readonly request: RangeRequest | TxnRequest;
  /** Its class, if it is one of the mix. */
  readonly shape?: OperationClass;
  /** Whether its workload may have meant the store to reject it. */
  readonly mayBeRejected: boolean;
  /** Its timeout, if that was not the plan's. */
  readonly deadlineMs?: number;
}

/** Whether a request with this error says anything about how the store serves such requests. */
export function isStoreFailure(reason: string): boolean {
  return reason !== CANCELLED_REASON && reason !== NOT_CONNECTED_REASON;
}

/** The method at `path` if its requests of this shape only read, and otherwise null. */
export function readMethodOf(path: string, shape: string): FailedRead["method"] | null {
  if (shape === "read-only-txn") return KV.Txn;
  return [KV.Range, KV.RangeStream].find((method) => method.path === path) ?? null;
}

/** A Range call that the store must serve. */
export function failedRange(member: string, range: Partial<RangeRequest>): FailedRead {
  return { member, method: KV.Range, request: RangeRequest.create(range), mayBeRejected: false };
}
