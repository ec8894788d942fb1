import assert from "node:assert/strict";
import { test } from "node:test";
import { cleanRunsNeeded, decide, mayStillHide, runsToSee } from "../../../src/harness/stats/binomial.ts";

test("clean runs that Fisher's exact test asks for, one time in a hundred wrong", () => {
  assert.equal(cleanRunsNeeded({ failed: 8, runs: 15 }, 0.01), 9);
  assert.equal(cleanRunsNeeded({ failed: 3, runs: 20 }, 0.01), 70);
  // 1 in C(2n, n): n = 5 is the first with less than one in a hundred.
  assert.equal(cleanRunsNeeded({ failed: 5, runs: 5 }, 0.01), 4);
  assert.equal(cleanRunsNeeded({ failed: 1, runs: 1000 }, 0.01), null);
});

test("runs until a failure shows, and what hides behind clean ones", () => {
  assert.equal(runsToSee({ failed: 1, runs: 1 }, 0.01), 1);
  assert.equal(runsToSee({ failed: 8, runs: 15 }, 0.01), 7);
  assert.equal(Math.ceil(mayStillHide(9) * 100), 29);
  assert.equal(Math.ceil(mayStillHide(1) * 100), 95);
});

test("three ahead decides, and fifteen runs end it, or fewer", () => {
  assert.equal(decide({ failed: 3, runs: 3 }), "fails");
  assert.equal(decide({ failed: 0, runs: 3 }), "passes");
  assert.equal(decide({ failed: 8, runs: 14 }), "open");
  assert.equal(decide({ failed: 8, runs: 15 }), "passes");
  assert.equal(decide({ failed: 4, runs: 7 }, 7), "passes");
});
