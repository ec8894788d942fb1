/** Removing, cutting and repeating faults that refer to each other with `after`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Plan } from "../../../../src/harness/model/plan.ts";
import { parsePlan, validatePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { cutAfter, repeated, withFaults } from "../../../../src/harness/reproduce/shrink/schedule.ts";

const TEXT = `
name: chain
phases:
  - { name: p, open: { ratePerSecond: 10 }, duration: 30s, mix: { put: 1 } }
faults:
  - { kill: { member: all }, phase: p, at: 1s, duration: 1s }
  - { kill: { member: all }, phase: p, after: leader-change, at: 2s, duration: 1s }
  - { compact: {}, name: mine, phase: p, after: kill-all-2, at: 1s, duration: 2s }
  - { defragment: {}, phase: p, after: mine, duration: 1s }
`;
const plan = parsePlan(TEXT, "chain", () => 1, BUILT_IN);

function times(changed: Plan): readonly string[] {
  assert.deepEqual(validatePlan(changed, BUILT_IN), []);
  return changed.faults.map(({ name, after = "start", atMs }) => `${name}: ${after} + ${atMs}`);
}

const only = (...indexes: number[]) =>
  withFaults(
    plan,
    plan.faults.filter((_, i) => indexes.includes(i)),
  );

test("`after` follows its fault when that is renumbered", () => {
  assert.deepEqual(times(only(1, 2)), ["kill-all: leader-change + 2000", "mine: kill-all + 1000"]);
});

test("a fault keeps its start time when the faults that it followed are removed", () => {
  assert.deepEqual(times(only(3)), ["defragment: leader-change + 6000"]);
});

test("repeated faults follow the faults of their own repetition", () => {
  assert.deepEqual(times(repeated(plan, 2)).slice(6), ["compact-2: kill-all-4 + 1000", "defragment-2: compact-2 + 0"]);
});

test("a plan without faults has its phases repeated", () => {
  assert.equal(repeated(only(), 4).phases.length, 4);
});

test("a cut drops the faults that had not begun, and ends the others with the phase", () => {
  const cut = cutAfter({ phase: "p", afterMs: 1100, faults: ["kill-all"] }, plan);
  assert.deepEqual([times(cut), cut.phases[0]?.durationMs], [["kill-all: start + 1000"], 1900]);
  assert.equal(cut.faults[0]?.durationMs, 900);
  assert.equal(cutAfter({ phase: "final", afterMs: 0, faults: [] }, plan), plan);
});
