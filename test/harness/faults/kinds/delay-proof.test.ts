/** When the round trips of a probe prove a delay. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { whyUnproven } from "../../../../src/harness/faults/kinds/latency.ts";

test("a delay is unproven if a member responds early, or if none responds", () => {
  assert.equal(whyUnproven({ n1: 20e6, n2: null }, 20e6), null);
  assert.equal(whyUnproven({ n1: 20e6, n2: 1e6 }, 20e6), "n2 responded in 1.0 ms, expected at least 20.0 ms");
  assert.equal(
    whyUnproven({ n1: null }, 20e6),
    "no delayed member served the probe, so no round trip could be measured",
  );
});
