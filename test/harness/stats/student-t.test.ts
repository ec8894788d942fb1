/** The p-values of Student's t distribution. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { studentPValue } from "../../../src/harness/stats/student-t.ts";

test("Student's t matches the published tables", () => {
  const table = [
    [12.706, 1, 0.05],
    [2.228, 10, 0.05],
    [4.587, 10, 0.001],
    [2.75, 30, 0.01],
    [1.96, 1e6, 0.05],
  ] as const;
  for (const [t, degrees, tails] of table)
    assert.ok(Math.abs(studentPValue(t, degrees) / tails - 1) < 0.002, `${t} with ${degrees}`);
  assert.equal(studentPValue(0, 5), 1);
  assert.equal(studentPValue(Number.POSITIVE_INFINITY, 5), 0);
});
