/** A timeout that is combined with another signal. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { withTimeout } from "../../src/base/with-timeout.ts";

test("the timeout fires although garbage is collected meanwhile", async (t) => {
  setFlagsFromString("--expose-gc");
  const signal = withTimeout(new AbortController().signal, 50);
  const collecting = setInterval(runInNewContext("gc"), 1);
  t.after(() => clearInterval(collecting));
  // Timers fire in order, so this one comes too late only if the first was lost.
  await once(signal, "abort", { signal: AbortSignal.timeout(200) });
  assert.equal(signal.reason.name, "TimeoutError");
});

test("the other signal ends it first", () => {
  assert.equal(withTimeout(AbortSignal.abort("stopped"), 60_000).reason, "stopped");
});
