/** Members that are late on a busy machine are not accused of being apart. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Patience } from "../../src/base/progress-deadline.ts";

/** When the waiting ends for a slowest member that is so far at each second. */
function endOf(reached: (second: number) => number): number {
  const patience = new Patience({ startMs: 0, idleMs: 20_000, mostMs: 120_000 });
  let second = 0;
  while (!patience.isOver(second * 1000)) patience.sees(reached(second), ++second * 1000);
  return second;
}

test("one that gets on is waited for, and one that stands still is not", () => {
  assert.equal(
    endOf(() => 7),
    21,
    "stands still",
  );
  assert.equal(
    endOf((second) => Math.min(second, 40)),
    62,
    "stops after a while",
  );
  assert.equal(
    endOf((second) => second),
    121,
    "never arrives",
  );
});

test("who comes and goes gets no further", () => {
  // Once further, at the second look.
  assert.equal(
    endOf((second) => (second % 2) * 7),
    23,
  );
});
