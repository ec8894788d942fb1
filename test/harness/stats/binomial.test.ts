/** The statistics of failure rates. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { cleanRunsNeeded, failureRateBound, runsToReproduce } from "../../../src/harness/stats/binomial.ts";

test("the clean runs that Fisher's exact test needs at a significance level of 1 %", () => {
  assert.equal(cleanRunsNeeded({ failed: 8, runs: 15 }, 0.01), 9);
  assert.equal(cleanRunsNeeded({ failed: 3, runs: 20 }, 0.01), 70);
  // The p-value is 1 / C(5 + n, n), and n = 4 clean runs are the first to bring it below 0.01.
  assert.equal(cleanRunsNeeded({ failed: 5, runs: 5 }, 0.01), 4);
  assert.equal(cleanRunsNeeded({ failed: 1, runs: 1000 }, 0.01), null);
});

test("the runs needed to reproduce a failure, and the bound on the failure rate after clean runs", () => {
  assert.equal(runsToReproduce({ failed: 1, runs: 1 }, 0.01), 1);
  assert.equal(runsToReproduce({ failed: 8, runs: 15 }, 0.01), 7);
  assert.equal(Math.ceil(failureRateBound(9) * 100), 29);
  assert.equal(Math.ceil(failureRateBound(1) * 100), 95);
});
