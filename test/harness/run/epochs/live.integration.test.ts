/** A run in epochs whose checker has a thread of its own. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CheckerThread } from "../../../../src/harness/run/epochs/thread.ts";
import { growLog, HEADER, ScriptedRun } from "./scripted-run.ts";

test("the checker's thread trims the logs, and says where", async (t) => {
  const run = new ScriptedRun(t);
  await run.live.abandon();
  growLog(run.folder, 100);
  const thread = new CheckerThread({ folder: run.folder, header: HEADER, keepMegabytes: 1 });
  const { cuts, obstacle } = await thread.trimLogs().finally(() => thread.close());
  assert.deepEqual([cuts[0].name, cuts[0].fromByte, obstacle], ["n1.log", (100 - 32) * 2 ** 20, null]);
});
