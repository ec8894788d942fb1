/** Converts between the history's calls and etcd's protobuf messages. */
import { type Compared, compare } from "../../client/txn.ts";
import {
  type Compare,
  DeleteRangeRequest,
  type DeleteRangeResponse,
  PutRequest,
  type PutResponse,
  RangeRequest,
  type RangeResponse,
  type RequestOp,
  type ResponseOp,
  SortOrder,
  SortTarget,
  type TxnRequest,
  type TxnResponse,
} from "../../proto/gen/etcdserverpb.ts";
import type { KeyValue } from "../../proto/gen/mvccpb.ts";
import { TXN_DEPTH_MAX } from "../history/call-records.ts";
import type {
  Call,
  CallResult,
  DeleteCall,
  KeyRange,
  PutCall,
  RangeCall,
  RecordedKeyValue,
  TxnCall,
  TxnCompare,
} from "../model/calls.ts";
import { INT64_MAX } from "../model/calls.ts";
import { withLeaseOf } from "./kv.ts";
import { foreignText } from "./values.ts";

const SORT_ORDERS = { none: SortOrder.NONE, ascend: SortOrder.ASCEND, descend: SortOrder.DESCEND } as const;
const SORT_TARGETS = {
  key: SortTarget.KEY,
  version: SortTarget.VERSION,
  create: SortTarget.CREATE,
  mod: SortTarget.MOD,
  value: SortTarget.VALUE,
} as const;
/** Longer than any key or value of the workload. A longer one is recorded by its start and its length. */
const TEXT_MAX_BYTES = 2048;
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

/** The id of a lease that the history names in hex; 0 for "" or undefined. */
export function leaseId(lease: string | undefined): bigint {
  return lease ? BigInt.asIntN(64, BigInt(`0x${lease}`)) : 0n;
}

/** The number to encode for one of the history. The codec sends 2^63 as the highest int64. */
export function wireNumber(number = 0): number {
  return number === INT64_MAX ? 2 ** 63 : number;
}

export function bytesOfRange({ key, rangeEnd = "" }: KeyRange): { key: Uint8Array; rangeEnd: Uint8Array } {
  return { key: Buffer.from(key), rangeEnd: Buffer.from(rangeEnd) };
}

export function rangeRequest(call: RangeCall): RangeRequest {
  const [sortOrder, sortTarget] = [SORT_ORDERS[call.sortOrder ?? "none"], SORT_TARGETS[call.sortTarget ?? "key"]];
  return RangeRequest.create({
    ...call,
    ...bytesOfRange(call),
    sortOrder,
    sortTarget,
    limit: wireNumber(call.limit),
    revision: wireNumber(call.revision),
    minModRevision: wireNumber(call.minModRevision),
    maxModRevision: wireNumber(call.maxModRevision),
    minCreateRevision: wireNumber(call.minCreateRevision),
    maxCreateRevision: wireNumber(call.maxCreateRevision),
  });
}

export function putRequest(call: PutCall): PutRequest {
  const [key, value] = [Buffer.from(call.key), Buffer.from(call.value)];
  return PutRequest.create({ ...call, key, value, lease: leaseId(call.lease) });
}

export function deleteRequest(call: DeleteCall): DeleteRangeRequest {
  return DeleteRangeRequest.create({ ...call, ...bytesOfRange(call) });
}

export function txnRequest({ compare, success, failure }: TxnCall): TxnRequest {
  return { compare: compare.map(compareOf), success: success.map(requestOp), failure: failure.map(requestOp) };
}

function requestOp(call: Call): RequestOp {
  switch (call.kind) {
    case "range":
      return { request: { kind: "requestRange", value: rangeRequest(call) } };
    case "put":
      return { request: { kind: "requestPut", value: putRequest(call) } };
    case "delete":
      return { request: { kind: "requestDeleteRange", value: deleteRequest(call) } };
    case "txn":
      return { request: { kind: "requestTxn", value: txnRequest(call) } };
  }
}

function compareOf(comparison: TxnCompare): Compare {
  return compare(comparison.key, comparedOf(comparison), comparison.result, comparison.rangeEnd);
}

function comparedOf({ target, operand }: TxnCompare): Compared {
  if (target === "value") return { value: operand };
  if (target === "lease") return { lease: leaseId(operand) };
  const number = wireNumber(operand as number);
  if (target === "version") return { version: number };
  return target === "mod" ? { modRevision: number } : { createRevision: number };
}

export function rangeResult({ header, kvs, count, more }: RangeResponse): CallResult {
  return { kind: "range", ...revisionOf(header), kvs: kvs.map(recordedKeyValue), count, more };
}

export function putResult({ header, prevKv }: PutResponse): CallResult {
  return { kind: "put", ...revisionOf(header), ...(prevKv === null ? {} : { prevKv: recordedKeyValue(prevKv) }) };
}

export function deleteResult({ header, deleted, prevKvs }: DeleteRangeResponse): CallResult {
  const previous = prevKvs.length === 0 ? {} : { prevKvs: prevKvs.map(recordedKeyValue) };
  return { kind: "delete", ...revisionOf(header), deleted, ...previous };
}

/** An empty result, or one nested deeper than a history allows, is left out, so the checks see that it is missing. */
export function txnResult({ header, succeeded, responses }: TxnResponse, depth = 1): CallResult {
  const results = responses.flatMap((response) => resultOf(response, depth) ?? []);
  return { kind: "txn", ...revisionOf(header), succeeded, responses: results };
}

function resultOf({ response }: ResponseOp, depth: number): CallResult | null {
  switch (response?.kind) {
    case "responseRange":
      return rangeResult(response.value);
    case "responsePut":
      return putResult(response.value);
    case "responseDeleteRange":
      return deleteResult(response.value);
    case "responseTxn":
      return depth < TXN_DEPTH_MAX ? txnResult(response.value, depth + 1) : null;
    default:
      return null;
  }
}

/** etcd leaves the header of a nested transaction empty. */
function revisionOf(header: RangeResponse["header"]): { readonly revision?: number } {
  return header === null || header.revision === 0 ? {} : { revision: header.revision };
}

export function recordedKeyValue(kv: KeyValue): RecordedKeyValue {
  const { createRevision, modRevision, version } = kv;
  return withLeaseOf(kv, { key: textOf(kv.key), value: textOf(kv.value), createRevision, modRevision, version });
}

export function textOf(bytes: Uint8Array): string {
  return bytes.length > TEXT_MAX_BYTES ? foreignText(bytes) : decoder.decode(bytes);
}
