/** Timers of the real clock. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { nodeClock } from "../../../src/env/node/clock.ts";

test("a timer never fires early, even by a fraction of a millisecond", async () => {
  for (let i = 0; i < 20; i++) {
    const startMs = nodeClock.monotonicMs();
    await new Promise<void>((resolve) => nodeClock.after(1.9, resolve));
    assert.ok(nodeClock.monotonicMs() - startMs >= 1.9);
  }
});

test("an overdue timer fires without a warning from Node", async (t) => {
  const warn = t.mock.method(process, "emitWarning", () => {});
  await new Promise<void>((resolve) => nodeClock.after(Number.NEGATIVE_INFINITY, resolve));
  assert.equal(warn.mock.callCount(), 0);
});

test("a delay beyond setTimeout's maximum does not fire immediately", async () => {
  const ran: string[] = [];
  const months = nodeClock.after(2 ** 33, () => ran.push("months"));
  await delay(5);
  months.cancel();
  assert.deepEqual(ran, []);
});

test("a timer that was re-armed after firing early can still be cancelled", async (t) => {
  const ran: string[] = [];
  const still = t.mock.method(performance, "now", () => 0);
  const late = nodeClock.after(1, () => ran.push("late"));
  await delay(5);
  late.cancel();
  still.mock.restore();
  await delay(5);
  assert.deepEqual(ran, []);
});
