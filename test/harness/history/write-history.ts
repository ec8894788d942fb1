/** Writes a complete history file for a test. */
import { HistoryWriter } from "../../../src/harness/history/writer.ts";
import type { HistoryHeader, HistoryRecord } from "../../../src/harness/model/history.ts";

export async function writeHistory(file: string, header: HistoryHeader, records: Iterable<HistoryRecord>) {
  const writer = new HistoryWriter(file, header);
  await writer.write(records);
  await writer.end();
}
