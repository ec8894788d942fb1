/** How the check of a view's lag reports the longest one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { summaryOf } from "../../../../src/harness/apps/checks/lag.ts";

test("the longest lag is named, and so is the longest one outside faults if that differs", () => {
  const records = [{ kind: "lag-measured", lags: [{ startNs: 0, endNs: 5e9 }] }];
  assert.equal(summaryOf(0, []), "");
  assert.equal(summaryOf(5e9, records), ", longest lag 5.0 s");
  assert.equal(summaryOf(0, records), ", longest lag 5.0 s (none outside faults and their recovery)");
});
