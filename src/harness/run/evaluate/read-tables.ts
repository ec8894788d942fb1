/** Loads a history file into the in-memory tables that the checks use, within a memory limit. */

import { getHeapStatistics } from "node:v8";
import type { OnProgress } from "../../checks/progress.ts";
import { implementationOf } from "../../cluster/implementation.ts";
import { RecordError } from "../../history/fields.ts";
import { Operations, TRUNCATED_REASON } from "../../history/operations.ts";
import { bytesOf, bytesSavedBy, fitsHeap, type ObjectRecord, recordLists } from "../../history/record-lists.ts";
import type { RunHistory } from "../../history/run-history.ts";
import { WatchEvents } from "../../history/watch-events.ts";
import type { RunEvent } from "../../model/events.ts";
import { plural } from "../../model/format.ts";
import type { DeliveriesRecord, WatchEventRecord } from "../../model/history.ts";
import type { Plan } from "../../model/plan.ts";
import type { Registry } from "../../registry.ts";
import { HistoryError, openPackedHistory } from "../../stored/reader.ts";
import { historyOf } from "../../stored/run-files.ts";

const TOO_LONG =
  "too many records for Node's heap; run `faultline check` with NODE_OPTIONS=--max-old-space-size=16384 (16 GB)";

const RECORDS_PER_STATUS = 10_000;

export interface ReadOptions {
  /** The memory that the records may take. Default: Node's heap limit. */
  readonly bytesMax?: number | undefined;
  /** The file's bytes, if the caller has already opened it. */
  readonly content?: AsyncIterable<Uint8Array>;
  readonly onProgress?: OnProgress | undefined;
}

export interface ReadTables extends RunHistory {
  /** Reasons why a pass would be inconclusive, such as a truncated history. Absent if there are none. */
  readonly doubts?: readonly string[];
}

/**
 * Reads a history file. For the truncated history of a killed run, responses after the last request's start are
 * discarded, since they could reflect missing operations. Rejects with `HistoryError`, including when the records would
 * exceed `bytesMax`.
 */
export async function readTables(
  file: string,
  events: readonly RunEvent[],
  { bytesMax = getHeapStatistics().heap_size_limit, content, onProgress }: ReadOptions = {},
): Promise<ReadTables> {
  const operations = new Operations();
  const watchEvents = new WatchEvents(operations.texts);
  let others: ObjectRecord[] = [];
  let bytes = 0;
  const hasRoomFor = (moreBytes: number): boolean => {
    const savedBytes = bytesSavedBy(sharedKeys(), watchEvents.sharedContents);
    return fitsHeap(bytes + moreBytes - savedBytes, sharedKeys(), bytesMax);
  };
  const { header, records, sharedKeys } = await openPackedHistory(file, content, (listBytes) => {
    if (!hasRoomFor(listBytes)) throw new RecordError(TOO_LONG);
  });
  let count = 0;
  let lastNs = 0;
  const doubts: string[] = [];
  // The events of a response are added together: if the file broke off among them, the rest would count as missed.
  const response: (WatchEventRecord | DeliveriesRecord)[] = [];
  let responseNs = 0;
  const endResponse = (): void => {
    for (const event of response) watchEvents.add(event);
    response.length = 0;
  };
  try {
    for await (const record of records) {
      if (++count % RECORDS_PER_STATUS === 0) onProgress?.(`reading the history: ${plural(count, "record")}`);
      bytes += bytesOf(record);
      if (!hasRoomFor(0)) throw new HistoryError(`${file}: ${TOO_LONG}`);
      if (record.type === "event" || record.type === "deliveries") {
        const endNs = record.type === "event" ? record.atNs : record.endNs;
        if (endNs !== responseNs) endResponse();
        response.push(record);
        responseNs = endNs;
        continue;
      }
      endResponse();
      if (record.type === "operation") operations.add(record);
      else others.push(record);
      if (record.type === "operation" || record.type === "call") lastNs = Math.max(lastNs, record.startNs);
    }
    endResponse();
  } catch (error) {
    // Only a history recorded by faultline is known to be complete up to the start of its last request.
    if (!(error instanceof HistoryError && error.truncated) || header.run === "") throw error;
    // A `deliveries` record also holds the responses before its last one, which are complete.
    for (const record of response) if (record.type === "deliveries") watchEvents.addDeliveries(record, responseNs);
    operations.endAt(lastNs);
    others = others.map((record) => endedAt(record, lastNs));
    doubts.push(error.message);
  }
  return { header, operations, watchEvents, events, ...recordLists(others), doubts, isTruncated: doubts.length > 0 };
}

/** Like `readTables`, for a run's folder. If the history does not identify the store, the plan's target may. */
export async function readRunTables(
  folder: string,
  plan: Plan,
  registry: Registry,
  events: readonly RunEvent[],
  onProgress?: OnProgress,
): Promise<ReadTables> {
  const tables = await readTables(historyOf(folder), events, { onProgress });
  return { ...tables, header: { implementation: implementationOf(plan.target, registry.targets), ...tables.header } };
}

/**
 * Gives a request that is placed by its start an unknown outcome if it ended after `ns`. The other records are placed
 * by their end, so every write that they can reflect precedes them in the file.
 */
function endedAt(record: ObjectRecord, ns: number): ObjectRecord {
  const isPlacedByStart =
    record.type === "call" || record.type === "compaction" || (record.type === "lease" && record.action === "revoke");
  if (!isPlacedByStart || record.endNs <= ns || record.outcome.kind === "unknown") return record;
  return { ...record, outcome: { kind: "unknown", reason: TRUNCATED_REASON } };
}
