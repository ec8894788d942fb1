/** The open loop beside a job, on a clock that the test moves. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settle } from "node:timers/promises";
import { IN_FLIGHT_MAX, meanLatencyNsBeside } from "../../../../src/harness/bench/costs/open-loop.ts";

test("a long block counts for every request that was due, although only some are in flight", async (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  t.mock.timers.enable({ apis: ["setInterval"] });
  let unblock: () => void;
  const block = new Promise<void>((resolve) => {
    unblock = resolve;
  });
  let sent = 0;
  const mean = meanLatencyNsBeside(block, 1000, () => {
    sent++;
    return block;
  });
  const blockMs = 3 * IN_FLIGHT_MAX;
  while (nowMs < blockMs) {
    nowMs++;
    t.mock.timers.tick(1);
  }
  await settle();
  assert.equal(sent, IN_FLIGHT_MAX);
  unblock();
  assert.equal(await mean, (blockMs / 2) * 1e6);
  assert.equal(sent, blockMs + 1);
});
