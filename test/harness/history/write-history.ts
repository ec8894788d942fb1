/** Writes a complete history file for a test. */

import type { HistoryHeader, HistoryRecord } from "../../../src/harness/model/history.ts";
import { HistoryWriter } from "../../../src/harness/stored/writer.ts";

export async function writeHistory(file: string, header: HistoryHeader, records: Iterable<HistoryRecord>) {
  const writer = new HistoryWriter(file, header);
  await writer.write(records);
  await writer.end();
}
