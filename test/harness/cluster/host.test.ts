/** What a launch says about a process that has exited. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { type TestContext, test } from "node:test";
import { throwIfExited } from "../../../src/harness/cluster/host.ts";
import { memberLogFile } from "../../../src/harness/cluster/paths.ts";
import { temporaryFolder } from "../../support/resources.ts";

function launchAfter(t: TestContext, output: string): Promise<void> {
  const folder = temporaryFolder(t);
  const log = memberLogFile(folder, "n1");
  mkdirSync(dirname(log));
  writeFileSync(log, output);
  const events = { firstExit: { member: "n1", code: 2, signal: null } };
  return throwIfExited({ events, instances: [{ name: "n1", role: {} }], logTail: async () => output }, folder);
}

test("a crash is the build's, and names the file that has its output", async (t) => {
  await assert.rejects(launchAfter(t, "panic: boom\n\ngoroutine 1 [running]:\nmain.culprit()\n"), {
    message: /^the build of n1 crashed at its start: panic: boom\n.*its output is in \S+n1\.log$/s,
    advice: "Fix the build where it crashed, or test another one.",
  });
});

test("a refused flag is named", async (t) => {
  await assert.rejects(launchAfter(t, "etcd-ts: unknown flag --odd\n"), {
    message: "n1 did not start: unknown flag --odd",
  });
});
