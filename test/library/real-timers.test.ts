/** The library refuses fake timers, and only those. */
// Needs its own process, because it replaces the timers.
import assert from "node:assert/strict";
import { test } from "node:test";
import { launchCluster, run } from "../../src/index.ts";
import { requireRealTimers } from "../../src/library/real-timers.ts";

for (const api of ["setTimeout", "setInterval", "setImmediate"])
  test(`a fake ${api} is named before anything starts`, async (t) => {
    t.mock.timers.enable({ apis: [api] });
    const refusal = (caller) => ({ name: "RunError", message: new RegExp(`^${caller}: fake timers .* ${api},`) });
    await assert.rejects(launchCluster(), refusal("launchCluster"));
    await assert.rejects(run("short"), refusal("run"));
  });

test("a frozen monotonic clock is named", (t) => {
  t.mock.method(performance, "now", () => 0);
  assert.throws(() => requireRealTimers("leader"), /fake timers have replaced performance\.now/);
});

test("a spy on a real timer and a fake date pass, and the probe leaves no timer", (t) => {
  t.mock.method(globalThis, "setTimeout");
  t.mock.timers.enable({ apis: ["Date"] });
  const before = process.getActiveResourcesInfo();
  requireRealTimers("leader");
  assert.deepEqual(process.getActiveResourcesInfo(), before);
});
