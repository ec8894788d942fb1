/** Translates between the records of a history and the requests, responses and changes of the naive store. */
import type { Call, RecordedKeyValue } from "../../../../src/harness/model/calls.ts";
import type {
  CallRecord,
  CompactionRecord,
  LeaseRecord,
  ListRecord,
  ObservedKeyValue,
  OperationRecord,
  OperationRequest,
  OperationResponse,
  WatchEventRecord,
  WatcherRecord,
  WatchSelection,
} from "../../../../src/harness/model/history.ts";
import { type Expected, kvsOf, type Store } from "./store.ts";

export type RequestRecord = OperationRecord | CallRecord | ListRecord | CompactionRecord | LeaseRecord;
export type WatchRecord = WatchEventRecord | WatcherRecord;

/**
 * Unless a header says otherwise, the history of an exclusive store that starts empty at revision 1. A watcher has
 * one watch at a time, and its records stand in the order of their arrival.
 */
export type SmallHistory = readonly (RequestRecord | WatchRecord)[];

/** The fields of an event that come from the store, with the `previous` of a watch that asks for it. */
export type EventContent = Pick<WatchEventRecord, "kind" | "key" | "value" | "revision" | "version" | "anew"> & {
  readonly createRevision: number;
  readonly lease?: string;
  readonly previous: ObservedKeyValue | null;
};

export function isRequest(record: RequestRecord | WatchRecord): record is RequestRecord {
  return record.type !== "event" && record.type !== "watcher";
}

export function callOfOperation(request: OperationRequest): Call {
  const { key, condition } = request;
  const plain: Call =
    request.kind === "get"
      ? { kind: "range", key, serializable: request.serializable }
      : request.kind === "put"
        ? { kind: "put", key, value: request.value, ...(request.lease === undefined ? {} : { lease: request.lease }) }
        : { kind: "delete", key };
  if (condition !== undefined) {
    const target = condition.target === "version" ? "version" : "mod";
    // A conditional get is a transaction whose comparison failed. Its write is not recorded.
    const success = request.kind === "get" ? [] : [plain];
    const compare = [{ key, target, result: "=", operand: condition.equals } as const];
    return { kind: "txn", compare, success, failure: [{ kind: "range", key }] };
  }
  if (request.kind !== "put" || request.form === undefined) return plain;
  const success: Call[] =
    request.form === "rewrite"
      ? [{ kind: "delete", key, rangeEnd: "\0" }, plain]
      : [plain, { kind: "range", key, revision: request.at ?? 0 }];
  return { kind: "txn", compare: [], success, failure: [] };
}

/** The response that an operation records; null if it is a conditional get whose comparison holds. */
export function responseOfOperation(request: OperationRequest, expected: Expected): OperationResponse | null {
  const { revision } = expected;
  if (request.kind === "put" && request.form !== undefined) return { kind: "put", revision };
  const result = expected.kind === "txn" ? expected.responses[0] : expected;
  if (result?.kind === "put") return { kind: "put", revision };
  if (result?.kind === "delete") return { kind: "delete", revision, deleted: result.deleted };
  return result?.kind === "range" ? { kind: "get", revision, kv: withoutKey(result.choices[0]?.[0] ?? null) } : null;
}

export function callOfList({ from, to, limit, revision, countOnly }: ListRecord["request"]): Call {
  return { kind: "range", key: from, rangeEnd: to, limit, revision, countOnly };
}

export function withoutKey(kv: RecordedKeyValue | null): ObservedKeyValue | null {
  if (kv === null) return null;
  const { key: _, ...rest } = kv;
  return rest;
}

/** Every event that a watch from revision `start` must deliver, in order. */
export function eventsOf(store: Store, start: number, selects?: WatchSelection): EventContent[] {
  const { from = "", to = null, kinds = "all" } = selects ?? {};
  const events: EventContent[] = [];
  for (let revision = start; revision < store.revisions.length; revision++) {
    for (const { key, kv, previous } of store.revisions[revision]!.changes) {
      if (key < from || (to !== null && key >= to) || kinds === (kv === null ? "puts" : "deletes")) continue;
      const { value = "", version = 0, createRevision = 0, lease } = kv ?? {};
      const kind = kv === null ? "delete" : "put";
      const event = { kind, key, value, revision, version, createRevision, ...(lease ? { lease } : {}) } as const;
      const last = events.at(-1);
      // etcd reads a prev_kv from the revision before, so that of a delete ignores a put of the same request.
      const old = kv === null ? (kvsOf(store, revision - 1).find((one) => one.key === key) ?? null) : previous;
      // A history records a delete and the put of that key which follows it in one revision as a single event.
      if (last?.revision === revision && last.key === key && kv !== null)
        events[events.length - 1] = { ...event, anew: true, previous: last.previous };
      else events.push({ ...event, previous: withoutKey(old) });
    }
  }
  return events;
}
