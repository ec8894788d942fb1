/** The thresholds of a comparison: which it accepts, and how its runs combine. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readLimits } from "../../../../src/harness/bench/compare/limits.ts";
import { evaluatePairedThresholds, readPairedThresholds } from "../../../../src/harness/bench/compare/metrics.ts";
import { evaluateOverRuns } from "../../../../src/harness/metrics/thresholds.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";

const PLAN_TEXT = `name: p
phases: [{ name: steady, open: { ratePerSecond: 100 }, duration: 10m, mix: { put: 1, get-serializable: 1 } }]`;
const PLAN = parsePlan(PLAN_TEXT, "p", () => 1, BUILT_IN);

function errorOf(text: string, durationMs = 20_000): string {
  return readPairedThresholds([text], PLAN, PLAN.phases[0], durationMs).errors[0]?.message ?? "";
}

test("a comparison refuses the thresholds that its runs can never decide", () => {
  for (const text of ["put.healthy.p50 < 1s", "put@n1.run.p50 < 1s", "member.run.memory-growth < 1MB/h"])
    assert.match(errorOf(text), /^a comparison does not measure /, text);
  for (const text of ["put.steady.p75 < 1s", "put.run.max < 1s", "get-serializable.run.p50 < 1s"])
    assert.equal(errorOf(text), "");
});

test("a limit cannot name the interval healthy, which a comparison does not have", () => {
  assert.match(readLimits(["put.healthy.p50 +10%"], PLAN, PLAN.phases[0]).errors[0]?.message ?? "", /has no metric/);
});

test("a threshold on staleness is decided from the run's checks", () => {
  const texts = ["get-serializable.steady.staleness < 1s", "get-serializable.run.outdated < 20%"];
  const { thresholds, errors } = readPairedThresholds(texts, PLAN, PLAN.phases[0], 20_000);
  assert.deepEqual(errors, []);
  const interval = { name: "steady", faults: [], classes: [], outagesNs: {} };
  const samples = { stretches: [interval], total: interval };
  const staleness = [{ window: "during", member: "n1", reads: 100, worstNs: 2e9, outdated: 10 }];
  const results = evaluatePairedThresholds(thresholds, { samples, staleness }, PLAN.phases[0]);
  assert.deepEqual(
    results.map(({ verdict, value }) => [verdict, value]),
    [
      ["missed", 2e9],
      ["met", 0.1],
    ],
  );
});

test("warm CPU must fit into a paired run with its warm-up, whatever the plan's duration", () => {
  assert.match(errorOf("request.steady.warm-cpu < 1ms"), /after the first 30s/);
  assert.equal(errorOf("request.steady.warm-cpu < 1ms", 31_000), "");
});

test("a measure's row says whether the median or the worst run decides", () => {
  const combined = (figure: string): number | null => {
    const threshold = { text: figure, figure, comparison: "<", limit: 10 } as const;
    const runs = [1, 9, 2].map((value) => ({ ...threshold, verdict: "met", value, unit: "ns", samples: 1 }) as const);
    return evaluateOverRuns(threshold, runs).value;
  };
  assert.deepEqual(["put.run.p99", "member.run.memory"].map(combined), [2, 2]);
  assert.deepEqual(["put.run.max", "cluster.run.elections", "get-serializable.run.age"].map(combined), [9, 9, 9]);
});
