/**
 * Rewrites the objects of earlier reports of etcd's robustness tests into today's shape, which is then validated. The
 * dates are those of the changes on etcd's main branch. Anything malformed is passed on, for the schema to refuse.
 */
import { UNRECORDED } from "../../model/calls.ts";
import { prefixEnd } from "./robustness-fields.ts";

type Fields = Readonly<Record<string, unknown>>;

/** Every response had one of these until June 2024. */
const EARLIER_RESPONSE_FIELDS = ["PartialResponse", "ResultUnknown"];
/** The types of a transaction's operations until June 2023. */
const OPERATION_TYPES: ReadonlyMap<unknown, string> = new Map([
  ["get", "range-operation"],
  ["range", "range-operation"],
  ["put", "put-operation"],
  ["delete", "delete-operation"],
]);
/** The number of a delete among the types of events in etcd's API. */
const DELETE_EVENT = 1;

/** Whether the operation is from a report that wrote every field that it knew, even a false one. */
export function isFromEarlierReport(operation: unknown): boolean {
  const output = isFields(operation) ? operation["Output"] : null;
  return isFields(output) && EARLIER_RESPONSE_FIELDS.some((name) => name in output);
}

export function upgradedOperation(operation: unknown): unknown {
  if (!isFields(operation)) return operation;
  const { Input, Output } = operation;
  if (!isFields(Input) || !isFields(Output)) return operation;
  const { Range, Txn } = Input;
  const txn = isFields(Txn) ? upgradedTxn(Txn) : undefined;
  const range = isFields(Range) && "Key" in Range ? upgradedRange(Range) : undefined;
  return {
    ...operation,
    Input: { ...Input, Txn: txn ?? Txn, Range: range ?? Range },
    Output: upgradedResponse(Output, txn?.["OperationsOnSuccess"]),
  };
}

/**
 * Until June 2023, a report had a client's responses without their requests, and did not say where a watch ended. So
 * each event becomes a watch of its own key and revision, which proves only what the event itself says.
 */
export function upgradedWatches(watch: unknown): readonly unknown[] {
  if (!isFields(watch) || "Request" in watch || !("Events" in watch)) return [watch];
  const { Events, Time, Header, Revision = isFields(Header) ? Header["revision"] : undefined } = watch;
  if (!Array.isArray(Events)) return Events === null ? [] : [watch];
  return Events.map((written) => {
    if (!isFields(written)) return watch;
    const event = upgradedEvent(written);
    return {
      Request: { Key: event["Key"], Revision: event["Revision"] },
      Responses: [{ Events: [event], Revision, Time }],
    };
  });
}

/** An event was etcd's own message until May 2023, and then had its fields under `Op` for a month. */
function upgradedEvent(event: Fields): Fields {
  const { Op, kv } = event;
  if (isFields(Op))
    return { Type: typeOf(Op["Type"]), Key: Op["Key"], Value: Op["Value"], Revision: event["Revision"] };
  if (!isFields(kv)) return event;
  const decoded = (text: unknown): unknown =>
    typeof text === "string" ? Buffer.from(text, "base64").toString() : text;
  return {
    Type: event["type"] === DELETE_EVENT ? "delete-operation" : "put-operation",
    Key: decoded(kv["key"]),
    Value: { Value: decoded(kv["value"]) },
    Revision: kv["mod_revision"],
  };
}

function upgradedTxn({ Conds, Ops, ...txn }: Fields): Fields {
  const { Conditions = Conds, OperationsOnSuccess = Ops, OperationsOnFailure } = txn;
  return {
    ...txn,
    Conditions,
    OperationsOnSuccess: mapped(OperationsOnSuccess, upgradedStep),
    OperationsOnFailure: mapped(OperationsOnFailure, upgradedStep),
  };
}

/** Until June 2023, an operation had the fields of all three types side by side. */
function upgradedStep(step: Fields): Fields {
  if (!("Key" in step)) return step;
  const { Type, Key, WithPrefix, Limit, Value, LeaseID, ...rest } = step;
  const Range = upgradedRange({ Key, WithPrefix, Limit });
  return { ...rest, Type: typeOf(Type), Range, Put: { Key, Value, LeaseID }, Delete: { Key } };
}

function upgradedRange({ Key, WithPrefix = false, ...rest }: Fields): Fields {
  if (WithPrefix === false) return { ...rest, Start: Key };
  if (WithPrefix !== true || typeof Key !== "string") return { ...rest, Key, WithPrefix };
  return { ...rest, Start: Key || "\0", End: prefixEnd(Key) ?? "\0" };
}

function upgradedResponse(response: Fields, steps: unknown): Fields {
  const { Err = null, PartialResponse = false, ResultUnknown = false, MemberID, ...rest } = response;
  // Go writes most errors as `{}`. A partial response is one that etcd's validator has inferred, not one that arrived.
  const isUnknown = Err !== null || PartialResponse !== false || ResultUnknown !== false;
  const { Txn } = rest;
  return {
    ...rest,
    ...(isUnknown && { Error: "the report has no response" }),
    // From December 2025 to February 2026, the id was a decimal number, and 0 if the response had none.
    ...(MemberID !== undefined && MemberID !== "0" && { "member-id": hexadecimal(MemberID) }),
    ...(isFields(Txn) && "OpsResult" in Txn && { Txn: upgradedTxnResponse(Txn, steps) }),
  };
}

/** Until May 2023, `TxnResult` was true for a transaction whose conditions did not hold. */
function upgradedTxnResponse({ TxnResult, OpsResult, ...rest }: Fields, steps: unknown): Fields {
  const Results = mapped(OpsResult, ({ Value, ...result }, i) => {
    const step: unknown = Array.isArray(steps) ? steps[i] : null;
    const Key = isFields(step) && isFields(step["Range"]) ? step["Range"]["Start"] : undefined;
    // At first, the result of a read was only its value, which was empty for a missing key.
    const hasValue = isFields(Value) && Boolean(Value["Value"] || Value["Hash"]);
    const { KVs = hasValue ? [{ Key, Value, ModRevision: UNRECORDED }] : null } = result;
    // Reads had no limit before they had a count.
    return { Count: Array.isArray(KVs) ? KVs.length : 0, ...result, KVs };
  });
  return { ...rest, Failure: TxnResult, Results };
}

function typeOf(type: unknown): unknown {
  return OPERATION_TYPES.get(type) ?? type;
}

function hexadecimal(id: unknown): unknown {
  return typeof id === "string" && /^\d+$/.test(id) ? BigInt(id).toString(16) : id;
}

function mapped(items: unknown, upgrade: (item: Fields, index: number) => Fields): unknown {
  return Array.isArray(items) ? items.map((item, i) => (isFields(item) ? upgrade(item, i) : item)) : items;
}

function isFields(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
