/** Which missed thresholds the store's refusals of oversized requests explain. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { limitBehindMiss } from "../../../src/harness/run/evaluate/refusals.ts";

const LIMIT = { flag: "max-request-bytes", value: 2000, sources: ["put"] } as const;

/** `refusals` of 1,000 puts were too large. From 50 on, liveness has reported them. */
function isExplained(threshold: string, value: number, refusals: number): boolean {
  const [figure, comparison, limit] = threshold.split(" ");
  const result = { figure, comparison, limit: Number(limit), verdict: "missed", value, samples: 1000 };
  const reasons = ["internal: boom", "invalid argument: etcdserver: request is too large"];
  const timeline = { reasons, buckets: [{ errors: [500, refusals] }] };
  const outcome = { reasons: refusals < 50 ? [] : [{ waived: { by: "oversized-requests" } }] };
  return limitBehindMiss(result, [LIMIT], { timeline }, { outcome }) === LIMIT;
}

test("frequent refusals explain the errors, the throughput and the outage of the refused requests only", () => {
  for (const threshold of ["put.run.errors < 0.01", "request.run.throughput > 10", "put@n1.run.outage < 1"])
    assert.ok(isExplained(threshold, 1, 1000), threshold);
  for (const threshold of ["get-linearizable.run.errors < 0.01", "put.run.p99 < 1", "put.run.throughput < 1"])
    assert.ok(!isExplained(threshold, 1, 1000), threshold);
});

test("rare refusals explain only as many errors", () => {
  assert.ok(isExplained("put.run.errors < 0.01", 0.03, 25));
  assert.ok(!isExplained("put.run.errors < 0.01", 0.03, 15));
  assert.ok(!isExplained("put.run.throughput > 10", 5, 25));
});
