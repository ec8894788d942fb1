/** Describes the records of a history as the steps of a timeline. */
import { recordStep } from "../checks/record-finding.ts";
import type { Call, CallResult, KeyRange } from "../model/calls.ts";
import {
  type CallRecord,
  DEADLINE_REASON,
  type HistoryRecord,
  type LeaseRecord,
  type ListRecord,
  type LockRecord,
  type OperationRecord,
  type OperationResponse,
  type WatchEventRecord,
} from "../model/history.ts";
import type { CounterexampleStep } from "../model/verdict.ts";

type KeyRequest = OperationRecord | CallRecord | ListRecord;

/** The records that a timeline can show. */
export type StepRecord = KeyRequest | WatchEventRecord | LeaseRecord | LockRecord;

const STEP_TYPES: ReadonlySet<HistoryRecord["type"]> = new Set(["operation", "call", "list", "event", "lease", "lock"]);

/** A step without the fields that only the checker fills in. */
export type Step = Omit<CounterexampleStep, "revision" | "entries">;

export function isStepRecord(record: HistoryRecord): record is StepRecord {
  return STEP_TYPES.has(record.type);
}

/** A recorded error in the reader's terms. */
export function reasonText(reason: string): string {
  return reason === DEADLINE_REASON ? "client timeout" : reason;
}

export function stepOf(record: StepRecord): Step {
  if (record.type === "lease" || record.type === "lock") {
    const step = recordStep(record);
    return { ...step, response: reasonText(step.response) };
  }
  if (record.type === "event") {
    const { watcher, member, atNs, kind, key, value, revision } = record;
    const response = `${kind} ${key}${kind === "put" ? ` = ${value}` : ""} (revision ${revision})`;
    return {
      actor: `watcher ${watcher}`,
      member,
      startNs: atNs,
      endNs: atNs,
      outcome: "ok",
      request: "watch",
      response,
    };
  }
  const { member, startNs, endNs, outcome } = record;
  return {
    actor: record.type === "list" ? "lists" : `client ${record.client}`,
    member,
    startNs,
    endNs,
    outcome: outcome.kind,
    request: requestText(record),
    response: responseText(record),
    ...(record.type === "operation" ? { operation: record.id } : {}),
  };
}

/** Whether the record names `key`, or a range that holds it. The key of a lease or a lock is its lane. */
export function touches(record: StepRecord, key: string): boolean {
  switch (record.type) {
    case "lease":
    case "lock":
      return recordStep(record).actor === key;
    case "event":
      return record.key === key;
    case "operation":
      return record.request.key === key;
    case "list":
      return holds({ key: record.request.from, rangeEnd: record.request.to }, key);
    case "call":
      return callTouches(record.request, key);
  }
}

function callTouches(call: Call, key: string): boolean {
  if (call.kind !== "txn") return holds(call, key);
  const inBranch = [...call.success, ...call.failure].some((inner) => callTouches(inner, key));
  return inBranch || call.compare.some((range) => holds(range, key));
}

function holds({ key: from, rangeEnd }: KeyRange, key: string): boolean {
  return rangeEnd === undefined ? key === from : key >= from && (rangeEnd === "\0" || key < rangeEnd);
}

function requestText(record: KeyRequest): string {
  if (record.type === "call") return callText(record.request);
  if (record.type === "list") {
    const { from, to, revision } = record.request;
    return callText({ kind: "range", key: from, rangeEnd: to, revision });
  }
  const { request } = record;
  const value = request.kind === "put" ? ` = ${request.value}` : "";
  const mode = request.kind === "get" && request.serializable ? " (serializable)" : "";
  const form = request.kind !== "delete" && request.form !== undefined ? ` (${request.form})` : "";
  const { condition } = request;
  const guard =
    condition === undefined ? "" : ` (txn: ${condition.wanted} if ${condition.target} = ${condition.equals})`;
  return `${request.kind} ${request.key}${value}${mode}${form}${guard}`;
}

function callText(call: Call): string {
  if (call.kind === "put") return `put ${call.key}${call.ignoreValue ? "" : ` = ${call.value}`}`;
  if (call.kind === "delete") return `delete ${keysText(call)}`;
  if (call.kind === "range") {
    const revision = call.revision ? ` at revision ${call.revision}` : "";
    return `get ${keysText(call)}${revision}${call.serializable ? " (serializable)" : ""}`;
  }
  const guard = call.compare.map((one) => `${one.target}(${keysText(one)}) ${one.result} ${one.operand}`).join(" and ");
  const [success, failure] = [call.success, call.failure].map((branch) => branch.map(callText).join("; "));
  return `txn ${guard === "" ? "" : `if ${guard} `}{${success}}${failure === "" ? "" : ` else {${failure}}`}`;
}

function keysText({ key, rangeEnd }: KeyRange): string {
  return rangeEnd === undefined ? key : `[${key}, ${rangeEnd === "\0" ? "end" : rangeEnd})`;
}

function responseText(record: KeyRequest): string {
  if (record.outcome.kind !== "ok") return reasonText(record.outcome.reason);
  if ("kvs" in record.outcome) return `count ${record.outcome.count}, at revision ${record.outcome.revision}`;
  const { response } = record.outcome;
  return `${resultText(response)}revision ${response.revision}`;
}

function resultText(result: OperationResponse | CallResult): string {
  switch (result.kind) {
    case "put":
      return "";
    case "delete":
      return `deleted ${result.deleted}, `;
    case "txn":
      return `${result.succeeded ? "succeeded" : "comparison failed"}, `;
    case "range":
    case "get": {
      const kv = result.kind === "get" ? result.kv : (result.kvs[0] ?? null);
      if (result.kind === "range" && result.count !== result.kvs.slice(0, 1).length)
        return `count ${result.count}, at `;
      return kv === null ? "not found, at " : `${kv.value} (mod revision ${kv.modRevision}), at `;
    }
  }
}
