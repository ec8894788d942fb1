/** Validates the `call` records of a history: KV requests and responses in full. */
import type { Call, CallResult, KeyRange, RangeCall, TxnCompare } from "../model/calls.ts";
import type { CallRecord } from "../model/history.ts";
import {
  boolean,
  type Fields,
  integer,
  listOf,
  nonNegative,
  object,
  oneOf,
  optional,
  RecordError,
  readKeyedValue,
  readTimes,
  readUnsuccessful,
  text,
} from "./fields.ts";

/** The limit on nested transactions, which bounds the recursion of everything that walks a call. */
export const TXN_DEPTH_MAX = 16;

const KINDS = ["range", "put", "delete", "txn"] as const;

/** Throws `RecordError`. */
export function readCallRecord(fields: Fields): CallRecord {
  const request = readCall(object(fields["request"], "request"), 1);
  return {
    type: "call",
    client: nonNegative(fields, "client"),
    member: text(fields, "member"),
    request,
    ...readTimes(fields),
    outcome: readOutcome(object(fields["outcome"], "outcome"), request),
  };
}

function readOutcome(fields: Fields, request: Call): CallRecord["outcome"] {
  if (fields["kind"] !== "ok") return readUnsuccessful(fields);
  const response = object(fields["response"], "response");
  // Inside a transaction, a result of the wrong kind is the store's error, which the checks report.
  if (oneOf(response, "kind", KINDS) !== request.kind)
    throw new RecordError("outcome: the response kind does not match the request kind");
  return { kind: "ok", response: { ...readResult(response, 1), revision: integer(response, "revision") } };
}

function readCall(fields: Fields, depth: number): Call {
  const kind = oneOf(fields, "kind", KINDS);
  switch (kind) {
    case "range":
      return readRange(fields);
    case "put":
      return {
        kind,
        key: text(fields, "key"),
        value: text(fields, "value", ""),
        ...optional(fields, "lease", text),
        ...optional(fields, "prevKv", boolean),
        ...optional(fields, "ignoreValue", boolean),
        ...optional(fields, "ignoreLease", boolean),
      };
    case "delete":
      return { kind, ...readKeyRange(fields), ...optional(fields, "prevKv", boolean) };
    case "txn": {
      checkDepth(depth);
      const branch = (name: string): Call[] => listOf(fields, name, (call) => readCall(call, depth + 1));
      const compare = listOf(fields, "compare", readComparison);
      return { kind, compare, success: branch("success"), failure: branch("failure") };
    }
  }
}

function readRange(fields: Fields): RangeCall {
  return {
    kind: "range",
    ...readKeyRange(fields),
    ...optional(fields, "limit", integer),
    ...optional(fields, "revision", integer),
    ...optional(fields, "sortOrder", (_, name) => oneOf(fields, name, ["ascend", "descend"])),
    ...optional(fields, "sortTarget", (_, name) => oneOf(fields, name, ["key", "version", "create", "mod", "value"])),
    ...optional(fields, "serializable", boolean),
    ...optional(fields, "keysOnly", boolean),
    ...optional(fields, "countOnly", boolean),
    ...optional(fields, "minModRevision", integer),
    ...optional(fields, "maxModRevision", integer),
    ...optional(fields, "minCreateRevision", integer),
    ...optional(fields, "maxCreateRevision", integer),
  };
}

function readKeyRange(fields: Fields): KeyRange {
  return { key: text(fields, "key"), ...optional(fields, "rangeEnd", text) };
}

function readComparison(fields: Fields): TxnCompare {
  const common = { ...readKeyRange(fields), result: oneOf(fields, "result", ["=", "!=", "<", ">"]) };
  const target = oneOf(fields, "target", ["version", "create", "mod", "value", "lease"]);
  return target === "value" || target === "lease"
    ? { ...common, target, operand: text(fields, "operand") }
    : { ...common, target, operand: integer(fields, "operand") };
}

function readResult(fields: Fields, depth: number): CallResult {
  const kind = oneOf(fields, "kind", KINDS);
  const header = optional(fields, "revision", integer);
  const keyValues = (_: Fields, name: string) => listOf(fields, name, readKeyedValue);
  switch (kind) {
    case "range": {
      const kvs = keyValues(fields, "kvs");
      return { kind, ...header, kvs, count: integer(fields, "count"), more: boolean(fields, "more", false) };
    }
    case "put":
      return {
        kind,
        ...header,
        ...optional(fields, "prevKv", (_, name) => readKeyedValue(object(fields[name], name))),
      };
    case "delete":
      return { kind, ...header, deleted: integer(fields, "deleted"), ...optional(fields, "prevKvs", keyValues) };
    case "txn": {
      checkDepth(depth);
      const responses = listOf(fields, "responses", (result) => readResult(result, depth + 1));
      return { kind, ...header, succeeded: boolean(fields, "succeeded"), responses };
    }
  }
}

function checkDepth(depth: number): void {
  if (depth > TXN_DEPTH_MAX) throw new RecordError(`transactions are nested more than ${TXN_DEPTH_MAX} deep`);
}
