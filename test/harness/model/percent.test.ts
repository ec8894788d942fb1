/** No percentage claims all or none unless that is so. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { formatChange, formatMetric, formatPercent, formatShare } from "../../../src/harness/model/format.ts";

test("a share next to all or none gets the digits that tell it apart, or a bound", () => {
  assert.deepEqual(
    [0, 1, 500_000, 999_600, 999_999, 1e6].map((part) => formatShare(part, 1e6)),
    ["0 %", "<0.01 %", "50.0 %", "99.96 %", ">99.99 %", "100 %"],
  );
  assert.deepEqual(
    [0.00001, 0.0004, 0.004, 0.996, 0.7 + 0.2 + 0.1].map((share) => formatPercent(share, 0)),
    ["<0.01 %", "0.04 %", "0.4 %", "99.6 %", "100 %"],
  );
  assert.deepEqual(
    [0.9996, 1.004].map((value) => formatMetric({ value, unit: "share" })),
    ["99.96 %", "100.4 %"],
  );
});

test("a change next to none or to a doubling is not rounded to it", () => {
  assert.deepEqual(
    [1, 1.00001, 0.9996, 1.996, 1.999999].map((ratio) => formatChange(ratio)),
    ["0 %", "~0 %", "-0.04 %", "+99.6 %", "+99.99 %"],
  );
});
