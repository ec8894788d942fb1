/** Loads a history file into the in-memory tables that the checks use, within a memory limit. */
import { getHeapStatistics } from "node:v8";
import type { RunHistory } from "../checks/kind.ts";
import { Operations } from "../history/operations.ts";
import { HistoryError, openHistory } from "../history/reader.ts";
import { WatchEvents } from "../history/watch-events.ts";
import type { RunEvent } from "../model/events.ts";
import type {
  CompactionRecord,
  CustomRecord,
  HistoryRecord,
  LeaseRecord,
  ListRecord,
  LockRecord,
  WatcherRecord,
} from "../model/history.ts";

/**
 * Estimated heap use of an operation or watch event during checking. `RECORD_BYTES` covers any other record, and a list
 * adds `LISTED_KEY_BYTES` per key.
 */
const ROW_BYTES = 100;
const RECORD_BYTES = 400;
const LISTED_KEY_BYTES = 300;

const TOO_LONG =
  "too many records for Node's heap; run `faultline check` with NODE_OPTIONS=--max-old-space-size=16384 (16 GB)";

function bytesOf(record: HistoryRecord): number {
  if (record.type === "operation" || record.type === "event") return ROW_BYTES;
  const listed = record.type === "list" && record.outcome.kind === "ok" ? record.outcome.kvs.length : 0;
  return RECORD_BYTES + listed * LISTED_KEY_BYTES;
}

export interface ReadTables extends RunHistory {
  /** Reasons why a pass would be inconclusive, such as a truncated history. Absent if there are none. */
  readonly doubts?: readonly string[];
}

/**
 * Reads a history file. For the truncated history of a killed run, responses after the last recorded call are
 * discarded, since they could reflect missing operations. Rejects with `HistoryError`, including when the records would
 * exceed `bytesMax`. `content` is the file's bytes, if the caller has already opened it.
 */
export async function readTables(
  file: string,
  events: readonly RunEvent[],
  bytesMax: number = getHeapStatistics().heap_size_limit,
  content?: AsyncIterable<Uint8Array>,
): Promise<ReadTables> {
  const { header, records } = await openHistory(file, content);
  const operations = new Operations();
  const watchEvents = new WatchEvents(operations.texts);
  const watchers: WatcherRecord[] = [];
  const leases: LeaseRecord[] = [];
  const lists: ListRecord[] = [];
  const compactions: CompactionRecord[] = [];
  const locks: LockRecord[] = [];
  const custom: CustomRecord[] = [];
  let bytes = 0;
  let lastNs = 0;
  const doubts: string[] = [];
  try {
    for await (const record of records) {
      bytes += bytesOf(record);
      if (bytes > bytesMax) throw new HistoryError(`${file}: ${TOO_LONG}`);
      if (record.type === "operation") {
        operations.add(record);
        lastNs = Math.max(lastNs, record.startNs);
      } else if (record.type === "event") watchEvents.add(record);
      else if (record.type === "watcher") watchers.push(record);
      else if (record.type === "lease") leases.push(record);
      else if (record.type === "list") lists.push(record);
      else if (record.type === "compaction") compactions.push(record);
      else if (record.type === "custom") custom.push(record);
      else if (record.type === "lock") locks.push(record);
    }
  } catch (error) {
    // Only a history recorded by faultline is known to be complete up to its last operation's call.
    if (!(error instanceof HistoryError && error.truncated) || header.run === "") throw error;
    operations.endAt(lastNs);
    doubts.push(error.message);
  }
  return { header, operations, watchEvents, watchers, leases, events, lists, compactions, locks, custom, doubts };
}
