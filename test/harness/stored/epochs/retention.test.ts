/** Which epochs a long run deletes to stay within its disk budget. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EpochRetention } from "../../../../src/harness/stored/epochs/retention.ts";

/** The epochs that remain of 20, of one byte and 10 ns each. `findings` maps an epoch to the time of its finding. */
function kept(budget: number, findings: Readonly<Record<number, number>> = {}): number[] {
  const retention = new EpochRetention(budget);
  const epochs = new Set<number>();
  for (let epoch = 1; epoch <= 20; epoch++) {
    epochs.add(epoch);
    const span = { epoch, fromNs: 10 * epoch - 10, untilNs: 10 * epoch, isLast: false };
    for (const deleted of retention.add(span, 1, findings[epoch] ?? null)) epochs.delete(deleted);
  }
  return [...epochs];
}

test("without findings, the newest epochs stay", () => assert.deepEqual(kept(3), [18, 19, 20]));

test("a finding keeps the epochs from its time to its report, and one on each side", () =>
  assert.deepEqual(kept(7, { 7: 45 }), [4, 5, 6, 7, 8, 19, 20]));

test("later findings give way to earlier ones, and only the first may exceed the budget", () => {
  assert.deepEqual(kept(6, { 3: 25, 9: 85, 15: 145 }), [2, 3, 4, 8, 9, 10]);
  assert.deepEqual(kept(1, { 3: 25, 4: 35, 5: 45 }), [2, 3, 4]);
});

test("a shared file counts once, for as long as an epoch that needs it is kept", () => {
  const retention = new EpochRetention(13);
  const add = (epoch: number, name: string): readonly number[] =>
    retention.add({ epoch, fromNs: epoch - 1, untilNs: epoch, isLast: false }, 1, null, [{ name, bytes: 10 }]);
  assert.deepEqual([add(1, "a"), add(2, "a"), add(3, "a"), add(4, "a")], [[], [], [], [1]]);
  assert.ok(retention.needs("a"));
  assert.deepEqual(add(5, "b"), [2, 3, 4]);
  assert.ok(!retention.needs("a"));
});
