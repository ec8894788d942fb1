/** `ProgressDeadline` waits for slow progress but not for a stall. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ProgressDeadline } from "../../src/base/progress-deadline.ts";

/** The second at which the deadline expires, given the progress counter at each second. */
function endOf(reached: (second: number) => number): number {
  const deadline = new ProgressDeadline({ startMs: 0, idleMs: 20_000, maxMs: 120_000 });
  let second = 0;
  while (!deadline.isExpired(second * 1000)) deadline.observe(reached(second), ++second * 1000);
  return second;
}

test("progress extends the deadline up to the maximum, and a stall does not", () => {
  assert.equal(
    endOf(() => 7),
    21,
    "no progress",
  );
  assert.equal(
    endOf((second) => Math.min(second, 40)),
    62,
    "progress, then a stall",
  );
  assert.equal(
    endOf((second) => second),
    121,
    "endless progress",
  );
});

test("an oscillating counter is not progress", () => {
  // The counter alternates between 0 and 7, so only its first 7 is a new maximum.
  assert.equal(
    endOf((second) => (second % 2) * 7),
    23,
  );
});

test("a wait starts again after the host stood still, up to the maximum", () => {
  const deadline = new ProgressDeadline({ startMs: 0, idleMs: 20, maxMs: 120, gapMaxMs: 10 });
  const expired = [1, 26, 36, 46, 47, 121].map((nowMs) => {
    deadline.observe(7, nowMs);
    return deadline.isExpired(nowMs);
  });
  assert.deepEqual(expired, [false, false, false, false, true, true]);
});
