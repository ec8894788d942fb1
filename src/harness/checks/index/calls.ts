/** Translates the history's compact records into general KV requests, and inspects such requests. */

import type { Call, CallResult, KeyRange, RangeCall, TxnCall, TxnCompare } from "../../model/calls.ts";
import type { CallRecord, ListRecord, OperationRecord } from "../../model/history.ts";
import { COMPACT_REV_KEY } from "../../model/store-traits.ts";

/** A range, put or delete. */
export type SimpleCall = Exclude<Call, TxnCall>;

interface Exchange {
  readonly call: Call;
  readonly result: CallResult | null;
}

/** Every step of a request, in both branches of its transactions. */
export function simpleCalls(call: Call): SimpleCall[] {
  return call.kind === "txn" ? [...call.success, ...call.failure].flatMap(simpleCalls) : [call];
}

/** Every comparison of a request. */
export function comparisons(call: Call): TxnCompare[] {
  return call.kind === "txn" ? [...call.compare, ...[...call.success, ...call.failure].flatMap(comparisons)] : [];
}

/** Every key range that a request may read, write or compare. */
export function rangesOf(call: Call): KeyRange[] {
  return [...comparisons(call), ...simpleCalls(call)];
}

/** The steps that were executed according to the response, each with its result if the response has one. */
export function executedCalls(call: Call, result: CallResult | undefined): [SimpleCall, CallResult | undefined][] {
  if (call.kind !== "txn") return [[call, result]];
  if (result?.kind !== "txn") return [];
  return (result.succeeded ? call.success : call.failure).flatMap((part, i) =>
    executedCalls(part, result.responses[i]),
  );
}

/** Whether the request created a revision, according to its response. */
export function writes(call: Call, result: CallResult): boolean {
  return executedCalls(call, result).some(
    ([{ kind }, own]) => kind === "put" || (own?.kind === "delete" && own.deleted > 0),
  );
}

/** Whether a member serves the request locally: it consists of serializable ranges only. */
export function isSerializable(call: Call): boolean {
  const parts = call.kind === "txn" ? [...call.success, ...call.failure] : [call];
  return parts.every((part) => part.kind === "range" && part.serializable === true);
}

/** The request of a record, and its response if it succeeded. */
export function callOfRecord(record: OperationRecord | CallRecord | ListRecord): Exchange {
  if (record.type === "operation") return callOfOperation(record);
  if (record.type === "list") return callOfList(record);
  return {
    call: withoutNegatives(record.request),
    result: record.outcome.kind === "ok" ? record.outcome.response : null,
  };
}

/** etcd takes a negative limit for none, and a negative revision for the current one, just as it does 0. */
function withoutNegatives(call: Call): Call {
  if (!hasNegative(call)) return call;
  if (call.kind === "txn")
    return { ...call, success: call.success.map(withoutNegatives), failure: call.failure.map(withoutNegatives) };
  const range = call as RangeCall;
  return { ...range, limit: Math.max(0, range.limit ?? 0), revision: Math.max(0, range.revision ?? 0) };
}

function hasNegative(call: Call): boolean {
  if (call.kind === "txn") return call.success.some(hasNegative) || call.failure.some(hasNegative);
  return call.kind === "range" && Math.min(call.limit ?? 0, call.revision ?? 0) < 0;
}

function callOfList({ request, outcome }: ListRecord): Exchange {
  const { from, to, limit, revision, countOnly } = request;
  const call = { kind: "range", key: from, rangeEnd: to, limit, revision, countOnly } as const;
  return { call, result: outcome.kind === "ok" ? { ...outcome, kind: "range" } : null };
}

function callOfOperation({ request, outcome }: OperationRecord): Exchange {
  const { key, condition } = request;
  const get: Call = { kind: "range", key, serializable: request.kind === "get" && request.serializable };
  const remove: Call = { kind: "delete", key };
  const lease = request.kind === "put" && request.lease !== undefined ? { lease: request.lease } : {};
  const put: Call = { kind: "put", key, value: request.kind === "put" ? request.value : "?", ...lease };
  const result = outcome.kind === "ok" ? resultOf(key, outcome.response) : null;
  const revision = result?.revision ?? 0;
  // The history has one response per operation, so only an unanswered one needs the other steps of its form.
  const form = request.kind === "put" && result === null ? request.form : undefined;
  const lookBack = form === "look-back" && request.kind === "put" ? [{ ...get, revision: request.at ?? 0 }] : [];
  const write = (condition?.wanted ?? request.kind) === "put" ? put : remove;
  const success = [...(form === "rewrite" ? [remove] : []), write, ...lookBack];
  if (condition === undefined && form === undefined) return { call: request.kind === "get" ? get : write, result };
  const target = condition?.target === "version" ? "version" : "mod";
  const compare = condition === undefined ? [] : ([{ key, target, result: "=", operand: condition.equals }] as const);
  return {
    call: { kind: "txn", compare, success, failure: [get] },
    result: result && { kind: "txn", revision, succeeded: request.kind !== "get", responses: [result] },
  };
}

function resultOf(key: string, response: Extract<OperationRecord["outcome"], { kind: "ok" }>["response"]): CallResult {
  if (response.kind !== "get") return response;
  const kvs = response.kv === null ? [] : [{ key, ...response.kv }];
  return { kind: "range", revision: response.revision, kvs, count: kvs.length, more: false };
}

/** Whether an API server lost the compare-and-swap that decides who compacts. */
export function isLostClaim({ request, outcome }: CallRecord): boolean {
  if (request.kind !== "txn" || outcome.kind !== "ok" || outcome.response.kind !== "txn") return false;
  const isClaim = request.compare[0]?.key === COMPACT_REV_KEY && request.failure.length === 0;
  return isClaim && !outcome.response.succeeded;
}
