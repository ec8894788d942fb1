/** The history is streamed to disk, so killing its writer loses only the records that were not flushed yet. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import type { HistoryHeader } from "../../../src/harness/model/history.ts";
import { HistoryError, openHistory } from "../../../src/harness/stored/reader.ts";
import { HistoryWriter } from "../../../src/harness/stored/writer.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { HistoryBuilder } from "../checks/builder.ts";

const folder = temporaryFolder();

const HEADER: HistoryHeader = {
  type: "history",
  version: 1,
  run: "r",
  members: ["n1"],
  initialRevision: 1,
  watchers: 1,
  watchEventsLost: 0,
};
const { operations } = new HistoryBuilder().put("a", "1", 2, { at: [0, 1] }).put("a", "2", 3, { at: [2, 3] });

/** Reads the header, the operation ids, and whether the file is truncated. */
async function read(
  file: string,
): Promise<readonly [header: HistoryHeader, ids: readonly number[], truncated: boolean]> {
  const { header, records } = await openHistory(file);
  const ids: number[] = [];
  try {
    for await (const record of records) if (record.type === "operation") ids.push(record.id);
  } catch (error) {
    assert.ok(error instanceof HistoryError && error.truncated, String(error));
    return [header, ids, true];
  }
  return [header, ids, false];
}

test("flushed records are readable while the file is still open", async () => {
  const file = join(folder, "flushed.jsonl.gz");
  const writer = new HistoryWriter(file, HEADER);
  await writer.write(operations);
  writer.flush();
  // The flush reaches the file asynchronously, so poll.
  let seen = await read(file).catch(() => null);
  while (seen?.[1].length !== operations.length) seen = await read(file).catch(() => null);
  assert.deepEqual(seen, [HEADER, [0, 1], true]);
  await writer.end();
  assert.deepEqual(await read(file), [HEADER, [0, 1], false]);
});

test("a write error is reported by end() and does not block writes", async () => {
  const writer = new HistoryWriter(join(folder, "absent", "history.jsonl.gz"), HEADER);
  await writer.write(operations);
  writer.flush();
  await writer.write(operations);
  await assert.rejects(writer.end(), /ENOENT/);
});
