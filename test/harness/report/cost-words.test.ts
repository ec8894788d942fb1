/** The words for a cost that has changed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ratioText } from "../../../src/harness/report/text/cost.ts";

test("a lower cost is a saving, and a bound on its ratio is the opposite bound on the saving", () => {
  assert.deepEqual(
    [ratioText(0.11, "upper"), ratioText(0.5), ratioText(0.001), ratioText(0.999), ratioText(14, "lower")],
    ["at least 89 % less", "50 % less", "99 % less", "1 times", "at least 14 times"],
  );
});
