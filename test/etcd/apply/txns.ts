/** Transaction builders for the tests of limits. */
import {
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  type RequestOp,
  TxnRequest,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { bytes } from "./arbitraries.ts";

export const EVERYTHING: Pick<RangeRequest, "key" | "rangeEnd"> = { key: bytes("\0"), rangeEnd: bytes("\0") };

export function putOp(key: string, more: Partial<PutRequest> = {}): RequestOp {
  return { request: { kind: "requestPut", value: PutRequest.create({ key: bytes(key), ...more }) } };
}

export function rangeOp(more: Partial<RangeRequest> = {}): RequestOp {
  return { request: { kind: "requestRange", value: RangeRequest.create({ ...EVERYTHING, ...more }) } };
}

export function deleteOp(more: Partial<DeleteRangeRequest> = {}): RequestOp {
  return { request: { kind: "requestDeleteRange", value: DeleteRangeRequest.create({ ...EVERYTHING, ...more }) } };
}

export function txnOp(value: TxnRequest): RequestOp {
  return { request: { kind: "requestTxn", value } };
}

export function txnOf(success: readonly RequestOp[], compare: readonly Partial<Compare>[] = []): TxnRequest {
  return TxnRequest.create({ success, compare: compare.map((each) => Compare.create(each)) });
}

/** Nests `innermost` in `levels` transactions. */
export function nested(levels: number, innermost: TxnRequest = txnOf([])): TxnRequest {
  let txn = innermost;
  for (let level = 0; level < levels; level++) txn = txnOf([txnOp(txn)]);
  return txn;
}
