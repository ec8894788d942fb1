/** Tests when a measured round trip is far off, and how durations are rounded. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isDelayFarOff, isFarOff } from "../../../src/harness/model/delays.ts";
import { roundTripWarning } from "../../../src/harness/model/round-trip-warning.ts";
import { durationOrOff, durationOrZero } from "../../../src/harness/plan/duration.ts";

test("a round trip is far off beyond 0.4 ms plus a quarter, or below half", () => {
  for (const [requestedMs, near, far] of [
    [1.2, 1.89, 1.91],
    [4, 2.61, 2.59],
    [10, 12.8, 13],
    [40, 50.3, 50.5],
    [40, 29.7, 29.5],
    [40.5, 51, 51.1],
    [0.3, 0.15, 0.14],
  ]) {
    assert.equal(isFarOff({ requestedMs, measuredMs: near }), false);
    assert.equal(isFarOff({ requestedMs, measuredMs: far }), true);
  }
  assert.equal(isFarOff({ requestedMs: 1, measuredMs: null }), false);
});

test("the warning has the measured values, and blames Shopify's proxy only below 10 ms", () => {
  const near = { requestedMs: 1.2, measuredMs: 1.3 };
  const rounded = { requestedMs: 0.6, measuredMs: 1.2 };
  assert.equal(roundTripWarning([near], "toxiproxy"), null);
  assert.match(roundTripWarning([rounded, near], "toxiproxy"), /took 1\.2 ms instead of 0\.6 ms; Shopify/);
  assert.match(roundTripWarning([rounded], "embedded"), /busy host/);
  assert.match(roundTripWarning([near, { requestedMs: 2, measuredMs: 5 }], "toxiproxy"), /Shopify/);
  assert.match(roundTripWarning([near, { requestedMs: 40.5, measuredMs: 80 }], "toxiproxy"), /busy host/);
});

test("a round trip without a measurement draws a warning only below 10 ms, also beside one that is far off", () => {
  const unmeasured = (requestedMs) => ({ requestedMs, measuredMs: null });
  assert.equal(roundTripWarning([unmeasured(10), unmeasured(40.5)], "embedded"), null);
  assert.match(
    roundTripWarning([{ requestedMs: 0.4, measuredMs: 0 }, unmeasured(9.9)], "toxiproxy"),
    /0 ms instead of 0\.4 ms.* 9\.9 ms could not be measured/,
  );
});

test("other durations are whole milliseconds, but rounding turns no setting off", () => {
  const texts = ["0s", "0.2ms", "1.2ms"];
  assert.deepEqual(
    texts.map((text) => durationOrZero.parse(text)),
    [0, 0, 1],
  );
  assert.deepEqual(
    texts.map((text) => durationOrOff.parse(text)),
    [0, 1, 1],
  );
});

test("rounding puts only a short delay far off", () => {
  assert.deepEqual([isDelayFarOff(0.3, 1), isDelayFarOff(100.1, 100)], [true, false]);
});
