/** Which thresholds need a quiet node, and which hold on a shared one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { about } from "../../../../src/harness/model/outcome.ts";
import { isTimed } from "../../../../src/harness/suite/kinds/catalogue.ts";
import { asNoisy } from "../../../../src/harness/suite/result/noise.ts";

const STABILITY = ["request.run.degradation < 300ms", "cluster.run.elections-without-fault<4"];
const LATENCY = "put.steady.p99 < 50ms";

test("fixed thresholds on degradation and elections reserve no node", () => {
  const entry = { kind: "plans", plan: {}, metrics: [], thresholds: STABILITY };
  assert.equal(isTimed(entry), false);
  assert.equal(isTimed({ ...entry, plan: { thresholds: [LATENCY] } }), true);
  assert.equal(isTimed({ ...entry, thresholds: ["request.run.degradation < baseline + 10%"] }), true);
});

test("waiver noisy-node stops at degradation and elections, whether missed or not measured", () => {
  for (const text of STABILITY) {
    const missed = [LATENCY, text];
    const evidence = missed.map((name) => ({ ...about("threshold", name), kind: "threshold", summary: "" }));
    const failed = asNoisy({ exitCode: 1, missed, evidence });
    assert.deepEqual([failed.exitCode, failed.missed], [1, [text]]);
    const doubts = evidence.map((miss) => ({ ...miss, kind: "inconclusive", cause: "too-few-samples" }));
    assert.deepEqual(
      asNoisy({ exitCode: 3, missed: [], evidence: doubts }).evidence.map(({ kind }) => kind),
      ["warning", "inconclusive"],
    );
  }
});

test("on a noisy node, a stall is a warning only where it left a latency undecided", () => {
  const sources = [...[LATENCY, ...STABILITY].map((text) => about("threshold", text)), { subject: "liveness" }];
  const evidence = sources.map((source) => ({ ...source, kind: "inconclusive", cause: "host-stall", summary: "" }));
  const kinds = asNoisy({ exitCode: 3, missed: [], evidence }).evidence.map(({ kind }) => kind);
  assert.deepEqual(kinds, ["warning", "inconclusive", "inconclusive", "inconclusive"]);
});
