/** Tests the worker as a run's load pod uses it. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { INBOX, type Message, messageFile, parseRecordLine, type Task } from "../../../src/harness/worker/protocol.ts";
import { Worker } from "../../../src/harness/worker/worker.ts";
import { temporaryDirectory } from "../cluster/support.ts";

const UNTIL_STOPPED: Task<null, string | null> = {
  name: "wait",
  async run(_, { progress, interruption, report }) {
    progress.status("waiting");
    await once(interruption.signal, "abort");
    progress.end();
    report(interruption.by);
  },
};

test("a detached worker relays its status and the user's signal, and exits once its files expire", async (t) => {
  const folder = temporaryDirectory(t);
  const messages: Message[] = [
    { type: "task", name: "wait", input: null },
    { type: "stop", signal: "SIGINT" },
  ];
  mkdirSync(join(folder, INBOX));
  for (const [i, message] of messages.entries())
    writeFileSync(join(folder, INBOX, messageFile(i)), JSON.stringify(message));
  const records: unknown[] = [];
  await new Worker({
    folder,
    tasks: [UNTIL_STOPPED],
    terminated: new AbortController().signal,
    environment: {},
    write: (line) => records.push(parseRecordLine(line)?.record),
    detached: { waitMs: 3_600_000, keptMs: 0 },
  }).run();
  assert.deepEqual(records.slice(1), [
    { type: "status", text: "waiting" },
    { type: "status", text: null },
    { type: "result", result: "SIGINT" },
    { type: "end", isStopped: true },
  ]);
});
