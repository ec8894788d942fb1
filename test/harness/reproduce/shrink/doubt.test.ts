/** When inconclusive runs make the result of shrinking doubtful. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { doubtOfSearch } from "../../../../src/harness/reproduce/shrink/shrink-run.ts";
import { doubt } from "../failures.ts";

test("a search is in doubt if most of its runs were inconclusive, or if a check threw in one", () => {
  const doubtAfter = (cause, times) =>
    doubtOfSearch([
      { evidence: [], times: 5 },
      { evidence: [doubt(cause)], times },
    ]);
  assert.equal(doubtAfter("nothing-to-check", 5), null);
  assert.equal(doubtAfter("nothing-to-check", 6).summary, "In 6 of 11 runs, for example: nothing-to-check");
  assert.equal(doubtAfter("check-threw", 1).summary, "In 1 of 6 runs: check-threw");
});
