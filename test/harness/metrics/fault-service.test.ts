/** Tests where "unavailable" stops: at a slow store, a light load and a brief fault. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FaultService } from "../../../src/harness/metrics/fault-service.ts";
import { isUnavailable as isShownUnavailable } from "../../../src/harness/report/text/requests.ts";

/** The fault begins at 0. A request is sent at each of `startsMs`, and succeeds after `latencyMs`. */
function isUnavailable(faultMs: number, startsMs: readonly number[], latencyMs: number, errors = 0): boolean {
  const fault = { inPlace: { startNs: 0, endNs: faultMs * 1e6 } };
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

test("requests that were sent just before the heal do not outvote those that had to wait for it", () => {
  const fault = { inPlace: { startNs: 0, endNs: 350e6 } };
  const service = new FaultService();
  for (const startMs of [130, 170, 270, 300, 310]) service.addWait(fault, startMs * 1e6, 352e6);
  assert.equal(service.isUnavailable(5), true);
});

test("neither a lack of requests nor a fault that is briefer than a request is an outage", () => {
  assert.equal(isUnavailable(2000, [], 0), false);
  assert.equal(isUnavailable(5, [1, 2], 20), false);
  assert.equal(isUnavailable(5, [-100, 1, 2], 150), false, "between distant sites");
});

test("in a run of an earlier release, no throughput is an outage only if requests failed or waited", () => {
  const shown = (failed: number, maxNs: number | null) =>
    isShownUnavailable({ perSecond: 0, failed, unknown: 0, latency: { maxNs } }, true);
  assert.deepEqual([shown(0, 2e6), shown(0, 2e9), shown(9, null)], [false, true, true]);
});
