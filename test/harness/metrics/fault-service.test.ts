/** Tests where "unavailable" stops: at a slow store, a light load and a brief fault. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FaultService } from "../../../src/harness/metrics/fault-service.ts";

/** The fault begins at 0. A request is sent at each of `startsMs`, and succeeds after `latencyMs`. */
function isUnavailable(faultMs: number, startsMs: readonly number[], latencyMs: number, errors = 0): boolean {
  const fault = { startNs: 0, endNs: faultMs * 1e6 };
  const service = new FaultService();
  for (const startMs of startsMs) {
    const endNs = (startMs + latencyMs) * 1e6;
    service.addWait(fault, startMs * 1e6, endNs);
    service.addArrival(fault, endNs);
  }
  return service.isUnavailable(startsMs.length, errors);
}

test("one response during the fault makes a store slow instead of unavailable", () => {
  assert.equal(isUnavailable(2000, [0, 500, 1000, 1500], 1500, 50), false);
  assert.equal(isUnavailable(2000, [0, 500, 1000, 1500], 2000), true);
});

test("prompt responses at the edges of a fault prove neither service nor an outage", () => {
  assert.equal(isUnavailable(2000, [10, 1990], 2), false);
  assert.equal(isUnavailable(2000, [10, 1990], 2, 50), true);
});

test("neither a lack of requests nor a fault that is briefer than a request is an outage", () => {
  assert.equal(isUnavailable(2000, [], 0), false);
  assert.equal(isUnavailable(5, [1, 2], 20), false);
});
