/** Lasting degradation and repeated elections under the thresholds of `suite release`, with and without host stalls. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parse } from "yaml";
import { degradationNsOf } from "../../../../src/harness/metrics/degradation.ts";
import { evaluateRunThresholds, readThresholds } from "../../../../src/harness/metrics/thresholds.ts";
import { decideOutcome } from "../../../../src/harness/model/outcome.ts";
import { gate } from "../../../../src/harness/run/evaluate/gate.ts";
import { isExplainedByStall, stabilityWarnings } from "../../../../src/harness/run/evaluate/stability.ts";

const S = 1e9;
const PLAN = {
  phases: [{ name: "p", loop: { kind: "open" }, durationMs: 60_000, mix: { put: 1 }, measured: true }],
  faults: [{ name: "cut", fault: { kind: "partition" }, phase: "p", atMs: 50_000, durationMs: 2000 }],
  thresholds: parse(readFileSync("workloads/release.yaml", "utf8")).thresholds,
};
const SLOW = { continuedNs: 20 * S, slowdowns: [{ subject: "put", beforeNs: 5e6, afterNs: 605e6 }] };
const EIGHT = [5, 10, 15, 20, 25, 30, 35, 40];

/** A run with elections at these seconds, one more in its fault at 50 s, and a probe that ends at 80 s. */
function evaluate({ elections = [], latency = { continuedNs: 0, slowdowns: [] }, stall = null }) {
  const events = [
    { atNs: 0, kind: "phase-started", phase: "p" },
    ...[0, ...elections, 51].map((second, term) => ({ atNs: second * S, kind: "leader", member: "n1", term })),
    { atNs: 50 * S, kind: "fault-injected", fault: "cut" },
    { atNs: 52 * S, kind: "fault-healed", fault: "cut" },
    { atNs: 60 * S, kind: "phase-ended", phase: "p" },
    { atNs: 80 * S, kind: "recovery-probed", latency: latency ?? undefined },
  ].sort((a, b) => a.atNs - b.atNs);
  const samples = {
    durationNs: 80 * S,
    electionsWithoutFault: elections.length,
    degradationNs: degradationNsOf(events) ?? undefined,
    starvation: stall === null ? [] : [{ startNs: stall[0] * S, endNs: stall[1] * S, resource: "cpu" }],
  };
  const facts = { plan: PLAN, members: ["n1"], events, samples, recoveryNs: 10 * S };
  const results = evaluateRunThresholds(readThresholds(PLAN).thresholds, samples, { staleness: [] });
  const passed = { checks: [], outcome: decideOutcome(["run"], [{ subject: "run", kind: "pass", summary: "" }]) };
  const { outcome, thresholds } = gate(passed, results, (result) => ({ isStalled: isExplainedByStall(result, facts) }));
  assert.equal(
    thresholds.some(({ verdict }) => verdict === "missed"),
    outcome.status === "FAIL",
  );
  return {
    result: [outcome.status, ...outcome.reasons.flatMap(({ cause }) => cause ?? [])].join(" "),
    warnings: stabilityWarnings(facts).map(({ subject }) => subject),
  };
}

test("a store that stays slow, or keeps electing, gets a warning and misses the release's thresholds", () => {
  assert.deepEqual(evaluate({ elections: [5, 6] }), { result: "PASS", warnings: [] });
  assert.deepEqual(evaluate({ elections: [5, 6, 7] }), { result: "PASS", warnings: ["elections"] });
  assert.deepEqual(evaluate({ elections: EIGHT }), { result: "FAIL", warnings: ["elections"] });
  assert.deepEqual(evaluate({ latency: SLOW }), { result: "FAIL", warnings: ["degradation"] });
});

test("a miss that a stall explains is inconclusive, with the host as its cause", () => {
  assert.equal(evaluate({ elections: EIGHT, stall: [4, 16] }).result, "INCONCLUSIVE host-stall");
  assert.equal(evaluate({ latency: SLOW, stall: [61, 80] }).result, "INCONCLUSIVE host-stall");
  assert.equal(evaluate({ latency: null, stall: [61, 80] }).result, "INCONCLUSIVE host-stall");
  assert.equal(evaluate({ latency: null, stall: [0, 49] }).result, "INCONCLUSIVE host-stall");
  assert.equal(evaluate({ stall: [0, 80] }).result, "PASS");
});

test("waiver stalled-metric stops at what happened outside the stall and its recovery time", () => {
  assert.equal(evaluate({ elections: EIGHT, stall: [4, 14] }).result, "FAIL");
  assert.equal(evaluate({ latency: SLOW, stall: [30, 50] }).result, "FAIL");
  for (const stall of [null, [10, 11], [50, 58], [70, 71]])
    assert.equal(evaluate({ latency: null, stall }).result, "INCONCLUSIVE too-few-samples");
});
