/** Tests of the shared median. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { median } from "../../../src/harness/stats/median.ts";

test("the median is the middle value in numeric order, or the mean of the two middle values", () => {
  const values = [10, 9, -1, 100];
  assert.deepEqual([median([7]), median([10, 9, 100]), median(values)], [7, 10, 9.5]);
  assert.deepEqual(values, [10, 9, -1, 100]);
  assert.throws(() => median([]), /at least one value/);
});
