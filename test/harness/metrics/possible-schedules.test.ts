/** Thresholds can name the intervals of faults whose times only a run decides. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { knownMetrics } from "../../../src/harness/metrics/known.ts";
import { possibleSchedules } from "../../../src/harness/metrics/possible-schedules.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { withSuiteMetrics } from "../../../src/harness/suite/file/metrics.ts";
import { withThresholds } from "../../../src/harness/suite/file/thresholds.ts";

const PARTITION = { name: "cut", partition: { isolate: "leader" }, phase: "steady", at: "10s", duration: "15s" };
const KILL = { name: "kill", kill: { member: "trigger" }, phase: "steady", after: "leader-change", duration: "2s" };

function planWith(...faults: readonly object[]) {
  const phases = [{ name: "steady", open: { ratePerSecond: 600 }, duration: "45s", mix: { put: 1 } }];
  return parsePlan(JSON.stringify({ name: "triggered", phases, faults }), "plan.yaml", () => 1, BUILT_IN);
}

test("an event can trigger a fault before, during or after another", () => {
  const known = knownMetrics(planWith(PARTITION, KILL));
  for (const where of ["steady", "cut", "kill", "cut+kill", "kill+cut", "after-cut", "after-kill"])
    assert.ok(known.has(`put.${where}.p50`), where);
});

test("a fault that waits for another to heal does not overlap it", () => {
  const known = knownMetrics(planWith(PARTITION, { ...KILL, after: "cut" }));
  assert.ok(known.has("put.steady.p50"));
  assert.ok(!known.has("put.cut+kill.p50"));
});

test("a phase that begins with a fault has no interval of its own", () => {
  assert.ok(!knownMetrics(planWith({ ...PARTITION, at: "0s" }, KILL)).has("put.steady.p50"));
});

test("a condition can heal a fault before its phase ends", () => {
  const plan = planWith({ ...PARTITION, duration: "35s", until: "leader-change" });
  assert.ok(knownMetrics(plan).has("put.after-cut.p50"));
});

test("the schedules of many triggered faults are limited", () => {
  const { phases, faults } = planWith(PARTITION, KILL);
  const many = faults.flatMap((fault) => Array.from({ length: 8 }, (_, i) => ({ ...fault, name: fault.name + i })));
  const { length } = possibleSchedules({ phases, faults: many });
  assert.ok(length > 0 && length <= 256, `${length}`);
});

test("a suite's threshold or metric goes to a plan that may lack its interval only if no other plan has it", () => {
  const [fixed, triggered] = [PARTITION, KILL].map((fault) => ({
    kind: "plans",
    part: "plans",
    fits: [{ written: planWith(fault), plan: planWith(fault) }],
    thresholds: [],
    metrics: [],
  }));
  for (const [entries, counts] of [
    [
      [fixed, triggered],
      [1, 0],
    ],
    [[triggered], [1]],
  ]) {
    const { suite } = withThresholds({ entries }, ["put.steady.p50 < 1s"]);
    assert.deepEqual(
      suite.entries.map(({ thresholds }) => thresholds.length),
      counts,
    );
    assert.deepEqual(
      withSuiteMetrics(entries, ["put.steady.p50"]).map(({ metrics }) => metrics.length),
      counts,
    );
  }
});
