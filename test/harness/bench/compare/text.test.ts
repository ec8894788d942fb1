/** Tests the wording of a comparison's changes and caveats. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { pairCaveats } from "../../../../src/harness/bench/compare/text.ts";
import { intervalText, signed } from "../../../../src/harness/report/text/paired-change.ts";
import { CAPACITY, CPU, P50, P99, pairOf } from "./simulated.ts";

test("a caveat names the table's metrics that have it, and in how many pairs", () => {
  const [bound, late] = [[{ kind: "lower-bound" }], [{ kind: "generator-late" }]];
  const pairs = [{ [P50]: bound, [P99]: bound }, { [P99]: bound, [CAPACITY]: late }, undefined].map((qualifiers) => ({
    ...pairOf(() => 1),
    qualifiers,
  }));
  const changes = [CPU, P50, P99].map((figure) => ({ figure }));
  assert.deepEqual(
    pairCaveats(changes, pairs).map(({ detail }) => detail),
    [`${P50} (1 of 3 pairs), ${P99} (2 of 3 pairs): a lower bound.`],
  );
});

test("a large change is a factor, and an interval keeps both units if they differ", () => {
  assert.deepEqual([129.549, 0.102, -0.0001, -0.9999].map(signed), ["131 times", "+10.2 %", "-0.01 %", "-99.9 %"]);
  assert.equal(intervalText({ low: 0.8, high: 1.5 }), "+80.0 % to 2.50 times");
  assert.equal(intervalText({ low: 99, high: 149 }), "100 to 150 times");
});
