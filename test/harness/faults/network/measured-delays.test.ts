/** Tests the measurements of delays with scripted times. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { excessDelayMetric } from "../../../../src/harness/faults/network/link-delay.ts";
import { addedMs } from "../../../../src/harness/faults/network/site-round-trips.ts";

const TOXICS = [{ proxy: "p", toxic: { name: "t", type: "precise_latency" } }];

test("a round trip is the median difference between batches with and without its toxics", async () => {
  const placed = new Set<string>();
  const proxy = { addToxic: async (name) => placed.add(name), removeToxic: async (name) => placed.delete(name) };
  const delayedMs = [30, 3.234, 2.1, 2.3, 1.5];
  const undelayedMs = [3, 2, 1, 1, 1];
  const batch = async () => (placed.size > 0 ? delayedMs : undelayedMs).shift() ?? null;
  assert.equal(await addedMs(1.2, TOXICS, proxy, batch), 1.23);
  assert.equal(await addedMs(1.2, TOXICS, proxy, batch), null);
  assert.equal(placed.size, 0);
});

test("an undelayed probe follows as long an idle time as a delayed one, within a limit", async () => {
  const proxy = { addToxic: async () => undefined, removeToxic: async () => undefined };
  for (const [requestedMs, expectedMs] of [
    [0.4, 0],
    [10.5, 10],
    [300, 20],
  ]) {
    const pausesMs: number[] = [];
    await addedMs(requestedMs, TOXICS, proxy, async (pauseMs) => pausesMs.push(pauseMs));
    assert.deepEqual(pausesMs.slice(0, 2), [0, expectedMs]);
  }
});

test("a fault warns with the measured delay if the proxy held all data for far too long", async () => {
  const delay = { delayMs: 0.3, jitterMs: 0.2 };
  const metricAt = (t: number | null) => excessDelayMetric(delay, TOXICS, { delays: async () => ({ p: { t } }) });
  assert.match((await metricAt(3)).warning, /at least 3 ms instead of 0\.3 ms/);
  for (const heldMs of [null, 0.1, 0.8]) assert.equal(await metricAt(heldMs), null);
  assert.equal(await excessDelayMetric(delay, TOXICS, { delays: () => Promise.reject(new Error("gone")) }), null);
});
