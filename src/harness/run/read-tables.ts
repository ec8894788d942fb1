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

/** On the heap: what an operation or an event needs while its key is searched; any other record is an object. A list takes more for each key. */
const ROW_BYTES = 100;
const RECORD_BYTES = 400;
const LISTED_KEY_BYTES = 300;

const TOO_LONG =
  "more records than Node has memory for; NODE_OPTIONS=--max-old-space-size=16384 gives it 16 GB, and `faultline check` judges again";

function bytesOf(record: HistoryRecord): number {
  if (record.type === "operation" || record.type === "event") return ROW_BYTES;
  const listed = record.type === "list" && record.outcome.kind === "ok" ? record.outcome.kvs.length : 0;
  return RECORD_BYTES + listed * LISTED_KEY_BYTES;
}

export interface ReadTables extends RunHistory {
  /** Why having passed decides nothing; absent: nothing is in the way. */
  readonly doubts?: readonly string[];
}

/**
 * A history as the checks want it. Of a run that was killed everything before the cut is taken: no answer from after it, which may show what
 * is missing. Throws `HistoryError`, also once its records would take more than `bytesMax`.
 */
export async function readTables(
  file: string,
  events: readonly RunEvent[],
  bytesMax: number = getHeapStatistics().heap_size_limit,
): Promise<ReadTables> {
  const { header, records } = await openHistory(file);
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
      else locks.push(record);
    }
  } catch (error) {
    // Only of a run's own history it is known that nothing is missing before its last operation's call.
    if (!(error instanceof HistoryError && error.truncated) || header.run === "") throw error;
    operations.endAt(lastNs);
    doubts.push(error.message);
  }
  return { header, operations, watchEvents, watchers, leases, events, lists, compactions, locks, custom, doubts };
}
