/** The counters of a real process. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { test } from "node:test";
import { waitCounters } from "../../../src/harness/host/wait-counters.ts";
import { eventually } from "../../support/etcd-server.ts";

const skip = process.platform !== "linux" && "needs /proc";

test("a member's CPU time, its stop and its exit are seen", { skip }, async (t) => {
  const member = spawn("sh", ["-c", "while kill -0 $PPID; do :; done"], { stdio: "ignore" });
  t.after(() => member.kill("SIGKILL"));
  const counters = waitCounters(() => ({ members: [member.pid], helpers: [] }));
  await eventually(() => counters.read().memberSeconds > 0, "the member's CPU time");
  const { runSeconds, memberSeconds, stoppedPids } = counters.read();
  assert.ok(runSeconds > memberSeconds);
  assert.deepEqual(stoppedPids, []);
  member.kill("SIGSTOP");
  await eventually(() => counters.read().stoppedPids.includes(member.pid), "the stop");
  member.kill("SIGKILL");
  await eventually(() => counters.read() === null, "the exit");
});
