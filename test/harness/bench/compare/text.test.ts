/** Tests the notes under a comparison's tables. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { caveatNotes } from "../../../../src/harness/bench/compare/text.ts";
import { CAPACITY, CPU, P50, P99, pairOf } from "./simulated.ts";

test("a caveat names the table's metrics that have it, and in how many pairs", () => {
  const pairs = [{ [P50]: "late", [P99]: "late" }, { [P99]: "late", [CAPACITY]: "saturated" }, undefined].map(
    (caveats) => ({ ...pairOf(() => 1), caveats }),
  );
  const changes = [CPU, P50, P99].map((figure) => ({ figure }));
  assert.deepEqual(caveatNotes(changes, pairs), [`Caveat on ${P50} (1 of 3 pairs), ${P99} (2 of 3 pairs): late.`]);
});
