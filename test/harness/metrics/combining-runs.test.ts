/**
 * Every kind of qualifier against every way of combining runs. A cell has the kind of the threshold's evidence, or its
 * cause of doubt: few (too-few-samples), bound (lower-bound) or stall (host-stall).
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { beforeEnd, concludeThreshold } from "../../../src/harness/run/evaluate/gate.ts";
import { inComparison, inOtherSeries, RESULTS } from "./qualified-results.ts";

/** Of the pairs, q has the result, + meets the limit and - misses it. With *, the runs that decided it meet it. */
const COMPARISON = `
                  | median q+++ | qq+    | qq    | q-   | worst q+++ | qq+    | qq    | q-
few samples       | warning     | few*   | few   | fail | warning    | few*   | few   | fail
lower bound       | bound*      | bound* | bound | fail | bound      | bound  | bound | fail
unended outage    | bound*      | bound* | bound | fail | bound      | bound  | bound | fail
unreported member | bound*      | bound* | bound | fail | bound      | bound  | bound | fail
idle gap          | few*        | few*   | few   | fail | few        | few    | few   | fail
unseen calls      | bound*      | bound* | bound | fail | bound*     | bound* | bound | fail
hidden calls      | bound*      | bound* | bound | fail | bound*     | bound* | bound | fail
no metrics        | warning     | few*   | few   | fail | warning    | few*   | few   | fail
only in stalls    | pass        | stall  | stall | fail | stall      | stall  | stall | fail
CPU limit         | pass        | stall  | stall | fail | stall      | stall  | stall | fail
hidden CPU limit  | pass        | stall  | stall | fail | stall      | stall  | stall | fail
before faults     | pass        | pass   | pass  | fail | pass       | pass   | pass  | fail`;

/** Under a waiver, one of four runs has the result. In a combination of `--vary`, one of two has it. */
const OTHER_SERIES = `
                  | one run | unlucky-seeds | generated-plans | replaced-runs | vary         | capacity
few samples       | few     | warning       | warning         | warning       | inconclusive | undecided
lower bound       | bound   | bound         | bound           | bound         | inconclusive | undecided
unended outage    | bound   | bound         | bound           | bound         | inconclusive | undecided
unreported member | bound   | bound         | bound           | bound         | inconclusive | undecided
idle gap          | few     | few           | warning         | warning       | inconclusive | undecided
unseen calls      | bound   | bound         | bound           | bound         | inconclusive | undecided
hidden calls      | bound   | bound         | bound           | bound         | inconclusive | undecided
no metrics        | few     | warning       | warning         | warning       | inconclusive | undecided
only in stalls    | stall   | stall         | warning         | warning       | inconclusive | missed
CPU limit         | stall   | stall         | warning         | warning       | inconclusive | missed
hidden CPU limit  | stall   | stall         | warning         | warning       | inconclusive | missed
before faults     | pass    | pass          | pass            | pass          | met          | held`;

for (const [name, table, combine] of [
  ["a comparison", COMPARISON, inComparison],
  ["every other series", OTHER_SERIES, inOtherSeries],
] as const)
  test(`${name} combines each qualified result as its table says`, () => {
    const [, , ...rows] = table.split("\n").map((line) => line.split("|").map((cell) => cell.trim()));
    assert.deepEqual(
      Object.entries(RESULTS).map(([kind, result]) => [kind, ...combine(result)]),
      rows,
    );
  });

test("a miss that a stall would excuse has too few samples if its interval has not ended", () => {
  const [unended] = beforeEnd([RESULTS["CPU limit"]], [], [], 0);
  assert.equal(concludeThreshold(unended).evidence.cause, "too-few-samples");
});
