/** Polling on a manual clock. */
import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { pollUntil, pollUntilNone } from "../../src/env/poll.ts";
import { ManualClock } from "../support/manual-clock.ts";

/** Runs timers until none is left. */
async function runTimers(clock: ManualClock): Promise<void> {
  do await nextTurn();
  while (clock.runNext(Number.POSITIVE_INFINITY));
}

test("polling resolves with the first result, even 0, and pauses between attempts", async () => {
  const clock = new ManualClock();
  const results = [false, null, undefined, 0, 1] as const;
  const times: number[] = [];
  const polled = pollUntil(() => results[times.push(clock.nowMs) - 1], { clock, intervalMs: 10 });
  await runTimers(clock);
  assert.equal(await polled, 0);
  assert.deepEqual(times, [0, 10, 20, 30]);
});

test("polling times out with null after a last attempt at the deadline", async () => {
  const clock = new ManualClock();
  const times: number[] = [];
  const polled = pollUntil(() => void times.push(clock.nowMs), { clock, intervalMs: 10, timeoutMs: 20 });
  await runTimers(clock);
  assert.equal(await polled, null);
  assert.deepEqual(times, [0, 10, 20]);
});

test("an abort ends the pause at once and leaves no timer or listener", async () => {
  const clock = new ManualClock();
  const abort = new AbortController();
  let attempts = 0;
  const polled = pollUntil(() => void attempts++, { clock, intervalMs: 10, signal: abort.signal });
  await nextTurn();
  abort.abort();
  assert.equal(await polled, null);
  assert.equal(attempts, 2);
  assert.equal(clock.hasTimers, false);
  assert.deepEqual(getEventListeners(abort.signal, "abort"), []);
});

test("a failed attempt rejects", async () => {
  const polled = pollUntil(() => Promise.reject(new Error("broken")), { clock: new ManualClock(), intervalMs: 10 });
  await assert.rejects(polled, /broken/);
});

test("a count is awaited while it falls, and given up one timeout after its last new minimum", async () => {
  const outcomeOf = async (remainingAt: (ms: number) => number) => {
    const clock = new ManualClock();
    const polled = pollUntilNone(() => remainingAt(clock.nowMs), { clock, intervalMs: 10, timeoutMs: 100 });
    await runTimers(clock);
    return [await polled, clock.nowMs];
  };
  const falling = (ms: number) => 10 - Math.floor(ms / 90);
  assert.deepEqual(await outcomeOf(falling), [true, 900]);
  assert.deepEqual(await outcomeOf((ms) => Math.max(8, falling(ms))), [false, 290]);
  assert.deepEqual(await outcomeOf((ms) => (ms % 20 === 0 ? 2 : 1)), [false, 120]);
});
