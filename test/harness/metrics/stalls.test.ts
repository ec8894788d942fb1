/** What a measured stall of the host does to a run's metrics and thresholds. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { capacityQualifiersIn } from "../../../src/harness/bench/compare/samples.ts";
import { evaluateOverRuns } from "../../../src/harness/metrics/thresholds.ts";
import { qualifiedSummary } from "../../../src/harness/report/text/caveats.ts";
import { concludeThreshold } from "../../../src/harness/run/evaluate/gate.ts";
import { BUSY, gated, MS, RATE, type Request, type Scenario, SECOND, simulate } from "./simulated-store.ts";

/** The host is frozen from 1 s until `endSecond`, and the aftermath takes 10 s. Otherwise a put takes `latencyMs`. */
function frozen(endSecond: number, latencyMs: (request: Request) => number | null = () => 1): Scenario {
  const stall = { startNs: SECOND, endNs: endSecond * SECOND, resource: "cpu", cause: "freeze" };
  const serve = (request: Request): number | null => {
    const { dueNs } = request;
    const ms = latencyMs(request);
    return ms === null ? null : (dueNs < stall.startNs ? dueNs : Math.max(dueNs, stall.endNs)) + ms * MS;
  };
  return { serve, error: "deadline exceeded", watchLagNs: MS, load: { ...BUSY.load, starvation: [stall] } };
}

test("a stall is a caveat of the timed measures of its own intervals", () => {
  const { samples, metrics } = simulate(frozen(4));
  assert.deepEqual([samples.total.stalledNs, samples.healthy.stalledNs], [13 * SECOND, 9 * SECOND]);
  assert.equal(samples.total.requests.latency.outsideStalls.count, 17 * RATE);
  for (const name of ["put.steady.p50", "put@n1.steady.outage", "request.steady.cpu", "watch.healthy.max"])
    assert.match(metrics.get(name).caveat, /stalls of the host affected most/, name);
  assert.match(metrics.get("put.run.throughput").caveat, /stall of the host, which need not be the cause/);
  assert.deepEqual(capacityQualifiersIn(samples), [{ kind: "host-stall", isMostOfInterval: false }]);
  for (const name of ["put.after-cut.p50", "member.steady.memory", "put.steady.errors"])
    assert.equal(metrics.get(name).caveat, undefined, name);
});

test("a latency that only stalled requests miss is inconclusive", () => {
  for (const text of ["put.run.p99 < 1s", "put@n2.healthy.max < 1s", "watch.run.mean < 10ms"]) {
    const { verdict, evidence } = gated(frozen(4), text);
    assert.deepEqual([verdict, evidence.cause], ["inconclusive", "host-stall"], text);
  }
  assert.equal(gated({ ...frozen(4), load: {} }, "put.run.p99 < 1s").verdict, "missed");
});

test("a stall only marks a met threshold, a lower limit and other measures", () => {
  for (const [text, expected] of [
    ["put.run.p50 < 1s", "met"],
    ["put.cut.p50 > 1s", "missed"],
    ["put.run.outage < 1s", "missed"],
  ]) {
    const { verdict, evidence } = gated(frozen(5), text);
    assert.equal(verdict, expected, text);
    assert.match(qualifiedSummary(evidence), /stalls? of the host/);
  }
});

test("waiver stalled-metric stops at a latency that the requests outside stalls miss too", () => {
  // The p99 of the 5,100 requests outside the stall allows 51 slow ones, or as many timeouts.
  for (const slowMs of [200, null]) {
    const withSlow = (count: number): Scenario => frozen(4, ({ index }) => (index < count ? slowMs : 1));
    assert.equal(gated(withSlow(51), "put.run.p99 < 100ms").verdict, "inconclusive");
    assert.equal(gated(withSlow(52), "put.run.p99 < 100ms").verdict, "missed");
    assert.equal(gated(withSlow(1), "put.run.max < 100ms").verdict, "missed");
  }
});

test("too few requests for a percentile of their own fail it only if they alone make the whole run miss", () => {
  // 300 requests precede the stall, and the p99 of all 9,000 allows 90 slow ones.
  const withSlow = (count: number): Scenario => frozen(26, ({ index }) => (index < count ? 200 : 1));
  assert.equal(gated(withSlow(90), "put.run.p99 < 100ms").verdict, "inconclusive");
  assert.equal(gated(withSlow(91), "put.run.p99 < 100ms").verdict, "missed");
  assert.equal(gated(withSlow(91), "put.cut.max < 100ms").verdict, "inconclusive");
});

test("several runs miss a threshold only if those that no stall explains do", () => {
  const threshold = { text: "", figure: "put.run.max", comparison: "<", limit: 10 } as const;
  const met = { ...threshold, verdict: "met", value: 1, unit: "ns", samples: 1 } as const;
  const missed = { ...met, verdict: "missed", value: 20 } as const;
  const stalled = { ...missed, value: null, qualifiers: [{ kind: "only-in-stalls" }] } as const;
  assert.equal(concludeThreshold(evaluateOverRuns(threshold, [met, stalled])).evidence.cause, "host-stall");
  assert.equal(concludeThreshold(evaluateOverRuns(threshold, [stalled, missed])).result.verdict, "missed");
});
