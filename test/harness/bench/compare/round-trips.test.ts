/** Tests when a comparison warns of its runs' round trips. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { buildRoundTripWarnings } from "../../../../src/harness/bench/compare/round-trips.ts";

const warningsAt = (...valuesMs) =>
  buildRoundTripWarnings(
    "ts",
    valuesMs.map((measuredMs) => ({ roundTrips: [{ requestedMs: 1.2, measuredMs }] })),
  );

test("a comparison warns if a build's median round trip is far off, or no run measured it", () => {
  assert.match(warningsAt(1.3, 4, 5)[0].summary, /took 4 ms instead of 1\.2 ms/);
  assert.match(warningsAt(null, null)[0].summary, /could not be measured/);
});

test("one disturbed measurement draws no warning, nor does a plan without sites", () => {
  assert.deepEqual(warningsAt(1.3, 1.4, 9, null), []);
  assert.deepEqual(buildRoundTripWarnings("ts", [{ path: "direct" }]), []);
});
