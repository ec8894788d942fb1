/** The records of a history that are kept as objects, by type, and an estimate of their size. */
import type { Call, CallResult } from "../model/calls.ts";
import type {
  CallRecord,
  CompactionRecord,
  CustomRecord,
  DeliveriesRecord,
  HistoryRecord,
  IdentityRecord,
  LeaseRecord,
  ListRecord,
  LockRecord,
  OperationRecord,
  WatchEventRecord,
  WatcherRecord,
} from "../model/history.ts";

/** Every record other than operations and watch events, which are stored in columns. */
export type ObjectRecord = Exclude<HistoryRecord, OperationRecord | WatchEventRecord>;

/** Calls are in order of their start, other requests in order of their end. */
export interface RecordLists {
  readonly watchers: readonly WatcherRecord[];
  readonly leases: readonly LeaseRecord[];
  readonly calls: readonly CallRecord[];
  readonly identities: readonly IdentityRecord[];
  readonly lists: readonly ListRecord[];
  readonly compactions: readonly CompactionRecord[];
  readonly locks: readonly LockRecord[];
  readonly custom: readonly CustomRecord[];
}

/** Sorts records into lists, so that the checks get the same input from a recorder as from its file. */
export function recordLists(records: readonly ObjectRecord[]): RecordLists {
  const byEnd = (a: { readonly endNs: number }, b: { readonly endNs: number }): number => a.endNs - b.endNs;
  return {
    watchers: records.filter((record) => record.type === "watcher"),
    leases: records.filter((record) => record.type === "lease").sort(byEnd),
    calls: records.filter((record) => record.type === "call").sort((a, b) => a.startNs - b.startNs),
    identities: records.filter((record) => record.type === "identity").sort(byEnd),
    lists: records.filter((record) => record.type === "list").sort(byEnd),
    compactions: records.filter((record) => record.type === "compaction").sort(byEnd),
    locks: records.filter((record) => record.type === "lock"),
    custom: records.filter((record) => record.type === "custom"),
  };
}

/**
 * Estimated heap use of an operation or watch event during checking. `RECORD_BYTES` covers any other record. A list
 * adds `LISTED_KEY_BYTES` per key, and a call `PART_BYTES` per request, comparison, result and key.
 */
const ROW_BYTES = 100;
const DELIVERY_BYTES = 32;
const RECORD_BYTES = 400;
export const LISTED_KEY_BYTES = 300;
const PART_BYTES = 150;
/** What a listed key takes if the list shares its pair with an earlier one. */
export const SHARED_KEY_BYTES = 10;

/** By how much `bytesOf` overestimates records that share this many listed pairs and events with earlier ones. */
export function bytesSavedBy(sharedKeys: number, sharedEvents = 0): number {
  return sharedKeys * (LISTED_KEY_BYTES - SHARED_KEY_BYTES) + sharedEvents * ROW_BYTES;
}

/**
 * Whether records of this estimated size fit a heap. The estimate of a shared key has almost no slack, and V8 gives up
 * before its limit is reached, so shared keys get only three quarters of it. A run records at most half.
 */
export function fitsHeap(bytes: number, sharedKeys: number, heapBytes: number): boolean {
  return bytes <= heapBytes && sharedKeys * SHARED_KEY_BYTES <= 0.75 * heapBytes;
}

/** The estimated heap use of a record, in bytes. */
export function bytesOf(record: HistoryRecord | DeliveriesRecord): number {
  switch (record.type) {
    case "event":
      return ROW_BYTES;
    case "deliveries":
      return record.events.length * ROW_BYTES + record.event.length * DELIVERY_BYTES;
    case "operation":
      return (
        ROW_BYTES +
        (record.outcome.kind === "ok" ? (record.outcome.response.unexpected?.length ?? 0) : 0) * RECORD_BYTES
      );
    case "list":
      return RECORD_BYTES + (record.outcome.kind === "ok" ? record.outcome.kvs.length : 0) * LISTED_KEY_BYTES;
    case "call": {
      const results = record.outcome.kind === "ok" ? partsOfResult(record.outcome.response) : 0;
      return RECORD_BYTES + (partsOfCall(record.request) + results) * PART_BYTES;
    }
    default:
      return RECORD_BYTES;
  }
}

function partsOfCall(call: Call): number {
  if (call.kind !== "txn") return 1;
  return [...call.success, ...call.failure].reduce((sum, part) => sum + partsOfCall(part), 1 + call.compare.length);
}

function partsOfResult(result: CallResult): number {
  switch (result.kind) {
    case "range":
      return 1 + result.kvs.length;
    case "put":
      return result.prevKv === undefined ? 1 : 2;
    case "delete":
      return 1 + (result.prevKvs?.length ?? 0);
    case "txn":
      return result.responses.reduce((sum, part) => sum + partsOfResult(part), 1);
  }
}
