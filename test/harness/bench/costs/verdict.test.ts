/** The rule that decides a limit on a cost. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { COST_PAIRS_MAX, decideCost, decideImprovement } from "../../../../src/harness/bench/costs/verdict.ts";
import fc from "../../../support/fast-check.ts";

const ROWS = [
  ["no pair decides nothing", [], "inconclusive"],
  ["a first pair that is well within the limit passes", [1.2], "pass"],
  ["a first pair near the limit is repeated", [1.4], "inconclusive"],
  ["two pairs within the limit pass", [1.4, 1.5], "pass"],
  ["four pairs beyond the limit do not fail", [2, 2, 2, 2], "inconclusive"],
  ["five pairs beyond the limit fail", [1.6, 1.6, 1.6, 1.6, 1.6], "fail"],
  ["two threefold pairs do not fail", [100, 100, 2], "inconclusive"],
  ["three threefold pairs fail", [3.1, 3.1, 3.1], "fail"],
  ["one outlier does not acquit a large excess", [100, 0.001], "inconclusive"],
  ["nor does it keep the excess from failing", [100, 0.001, 100, 100], "fail"],
  ["two pairs outweigh one outlier", [100, 1, 1], "pass"],
  ["a later excess reopens a limit", [1, 1.6], "inconclusive"],
  ["a lucky first pair does not hide what the others show", [1, 2, 2, 2, 2, 2], "fail"],
] as const;

for (const [title, ratios, decision] of ROWS) test(title, () => assert.equal(decideCost(ratios, 1.5), decision));

test("a threefold cost passes a limit that allows it", () => {
  assert.equal(decideCost([8, 8, 8], 10), "pass");
});

test("the most pairs that a comparison runs always decide, as their majority does", async () => {
  const length = { minLength: COST_PAIRS_MAX, maxLength: COST_PAIRS_MAX };
  await fc.assert(
    fc.property(fc.array(fc.constantFrom(0.5, 1, 1.4, 1.6, 2, 9), length), (ratios) => {
      const isMostlyBeyond = ratios.filter((ratio) => ratio > 1.5).length > ratios.length / 2;
      assert.equal(decideCost(ratios, 1.5), isMostlyBeyond ? "fail" : "pass");
    }),
  );
});

test("an erratic cost fails only in five pairs, however large it is, and two pairs within the limit clear it", () => {
  const decided = (...ratios) => decideCost(ratios, 2, true);
  assert.deepEqual([decided(20, 20, 20, 20), decided(20, 1, 20, 20, 20, 20)], ["inconclusive", "fail"]);
  assert.deepEqual([decided(1), decided(20, 1), decided(20, 20, 1, 20, 1)], ["pass", "inconclusive", "pass"]);
  assert.equal(decided(20, 1, 20, 20, 20, 20, 1), "fail", "a pair that runs for another cost does not undo a failure");
});

test("three lower pairs confirm an improvement, except of an erratic cost", () => {
  const decided = [false, true].map((isErratic) => decideImprovement([0.1, 0.1, 0.1], 2, isErratic));
  assert.deepEqual(decided, ["confirmed", "absent"]);
});
