/** The phase of a fault that names none. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";

function planWith(measured: readonly boolean[], fault: string, set: readonly string[] = []): Plan {
  const phases = measured.map(
    (is, i) => `{ name: p${i}, open: { ratePerSecond: 9 }, duration: ${i + 5}s, mix: { put: 1 }, measured: ${is} }`,
  );
  const text = `name: a\nphases: [${phases.join()}]\nfaults:\n  - { kill: { member: leader }, ${fault} }`;
  return parsePlan(text, "a.yaml", () => 1, BUILT_IN, { set });
}

test("without a phase, a fault gives the same stored plan as with the only measured one", () => {
  const measured = [false, true, false];
  const explicit = JSON.stringify(planWith(measured, "phase: p1, at: 1s"));
  assert.equal(JSON.stringify(planWith(measured, "at: 1s")), explicit);
  assert.equal(JSON.stringify(planWith(measured, "", ["faults.kill-leader.at=1s"])), explicit);
  assert.equal(planWith(measured, "phase: p0").faults[0]?.phase, "p0");
});

test("a fault needs its phase if several are measured, or none", () => {
  for (const isMeasured of [true, false])
    assert.throws(() => planWith([isMeasured, isMeasured], "at: 1s"), {
      message: "a.yaml:4:5 faults.0.phase: required unless exactly one phase is measured (one of p0, p1)",
    });
});
