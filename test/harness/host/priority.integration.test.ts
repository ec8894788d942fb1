/** Changes this process's real scheduling policy, for a moment. */
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { test } from "node:test";
import { hasDefaultPolicy } from "../../../src/harness/host/pid.ts";
import { hostScheduler } from "../../../src/harness/host/priority.ts";

const scheduler = hostScheduler();

test("real-time priority is granted as to chrt itself, is not inherited, and can be given up", {
  skip: scheduler === null && "needs Linux, two cores and the default priority",
}, async () => {
  assert.ok(scheduler !== null && Number.isFinite(scheduler.otherSeconds()));
  const isPermitted = spawnSync("chrt", ["--rr", "1", "true"]).status === 0;
  try {
    assert.equal(await scheduler.setRealTime(true), isPermitted);
    assert.equal(hasDefaultPolicy(process.pid), !isPermitted);
    assert.equal(execFileSync("cut", ["-d", " ", "-f", "41", "/proc/self/stat"], { encoding: "utf8" }), "0\n");
  } finally {
    assert.equal(await scheduler.setRealTime(false), true);
  }
  assert.equal(hasDefaultPolicy(process.pid), true);
});
