/** The end of a warm-up, and the order of alternating slices, in logical time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { sendRequests, turnsOf, warmUp } from "../../../src/harness/load/sequence.ts";
import type { Phase } from "../../../src/harness/model/plan.ts";

/** When a warm-up ends and whether it was steady, if the store serves `rateAt(ms)` requests per window. */
async function warmedUp(rateAt: (ms: number) => number, durationMs = 500, overMs = Infinity): Promise<unknown> {
  let nowMs = 0;
  const run = async (ms: number): Promise<number> => {
    nowMs += ms;
    return rateAt(nowMs);
  };
  const isSteady = await warmUp({ durationMs, untilSteadyMs: 6000 }, run, {
    nowMs: () => nowMs,
    isOver: () => nowMs >= overMs,
  });
  return [nowMs, isSteady];
}

test("a warm-up lasts until the throughput is steady, between its minimum and its limit", async () => {
  assert.deepEqual(await warmedUp(() => 100), [1500, true]);
  assert.deepEqual(await warmedUp(() => 100, 4000), [4000, true]);
  assert.deepEqual(await warmedUp((ms) => Math.min(ms, 3000)), [3750, true]);
  assert.deepEqual(await warmedUp((ms) => ms), [6000, false]);
  assert.deepEqual(await warmedUp((ms) => 7000 - ms), [6000, false]);
  assert.deepEqual(await warmedUp(() => 0), [6000, false]);
  assert.deepEqual(await warmedUp((ms) => ms, 500, 750), [750, true]);
});

test("a warm-up lasts until its requests have succeeded, and tells how many were missing at its limit", async () => {
  const sent = async (perMs: number, overMs = Infinity): Promise<unknown> => {
    let nowMs = 0;
    const run = async (ms: number): Promise<number> => {
      nowMs += ms;
      return perMs * ms;
    };
    const context = { nowMs: () => nowMs, isOver: () => nowMs >= overMs };
    const missing = await sendRequests({ durationMs: 1000, untilRequests: 20_000 }, run, context);
    return [nowMs, missing];
  };
  assert.deepEqual(await sent(50), [1000, 0]);
  assert.deepEqual(await sent(8), [2500, 0]);
  assert.deepEqual(await sent(1), [20_000, 0]);
  assert.deepEqual(await sent(0.5), [20_000, 10_000]);
  assert.deepEqual(await sent(1, 1500), [1500, 0]);
});

function turns(sliceMs: number, overMs = Infinity): string {
  const a: Phase = {
    name: "a",
    loop: { kind: "closed", concurrency: 1 },
    durationMs: 600,
    mix: {},
    measured: true,
    slices: 6,
  };
  let [nowMs, names] = [0, ""];
  for (const { name } of turnsOf([a, { ...a, name: "b" }], { nowMs: () => nowMs, isOver: () => nowMs >= overMs })) {
    nowMs += sliceMs;
    names += name;
  }
  return names;
}

test("every second round is reversed, and slices that wait for timeouts do not prolong the run without limit", () => {
  assert.equal(turns(100), "abbaabbaabba");
  assert.equal(turns(1000), "abba");
  assert.equal(turns(100, 300), "abb");
});
