/** How long TCP may stay silent after a blackhole. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Backoff } from "../../../../src/harness/faults/network/backoff.ts";

/** The silence after each of these drops, all in seconds. */
function silences(...drops: readonly (readonly [number, number])[]): readonly number[] {
  const backoff = new Backoff();
  return drops.map(([from, to]) => {
    backoff.dropBegan(from * 1000);
    return backoff.dropEnded(to * 1000) / 1000;
  });
}

test("the silence lasts as long as the drop, up to 120 s", () => {
  assert.deepEqual(silences([5, 35]), [30]);
  assert.deepEqual(silences([5, 605]), [120]);
});

test("a drop within the silence of the last one continues its backoff, and a later one does not", () => {
  assert.deepEqual(silences([0, 30], [50, 52]), [30, 52]);
  assert.deepEqual(silences([0, 30], [61, 63]), [30, 2]);
});

test("overlapping drops count from the first", () => {
  const backoff = new Backoff();
  backoff.dropBegan(0);
  backoff.dropBegan(5000);
  assert.equal(backoff.dropEnded(10_000), 10_000);
  backoff.dropBegan(25_000);
  assert.equal(backoff.dropEnded(40_000), 40_000);
});
