/** What a comparison keeps of a plan: its keys, checks, delays and allowed errors. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { type ComparedPlan, comparedPlan } from "../../../../src/harness/bench/compare/compared-plan.ts";
import { capacityPlan, comparedPhase, pairPlan } from "../../../../src/harness/bench/compare/load.ts";
import { readPairedThresholds } from "../../../../src/harness/bench/compare/metrics.ts";
import { coversPhase } from "../../../../src/harness/model/plan.ts";
import { validatePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { parsed } from "../read-modes/fake-runs.ts";

const STEADY = { name: "steady", open: { ratePerSecond: 100 }, duration: "9s", mix: { "get-linearizable": 1, put: 1 } };
const DELAY = { latency: { between: "members", delay: "5ms" }, phase: "steady" };
const FAULTY = {
  phases: [STEADY, { ...STEADY, name: "later" }],
  faults: [
    { ...DELAY, name: "wan" },
    { ...DELAY, name: "brief", at: "1s", duration: "2s" },
    { ...DELAY, name: "elsewhere", phase: "later" },
    { pause: { member: "follower" }, name: "frozen", phase: "steady" },
  ],
};

function compared(written: object, keepsFaults = false): ComparedPlan {
  const plan = parsed({ name: "p", phases: [STEADY], ...written });
  return comparedPlan(plan, comparedPhase(plan) ?? assert.fail(), BUILT_IN, keepsFaults);
}

function warningsOf({ dropped }: ComparedPlan): readonly string[] {
  return dropped.map(({ summary }) => summary);
}

test("an idle phase is never compared", () => {
  const idle = { name: "idle", duration: "5s" };
  const apps = [{ name: "worker", command: ["worker"] }];
  assert.equal(compared({ apps, phases: [idle, STEADY] }).phase.name, "steady");
  assert.equal(comparedPhase(parsed({ name: "p", apps, phases: [idle] })), null);
});

test("the keys are preloaded, unless the plan declines or a preload is impossible", () => {
  const isPreloaded = (written: object): boolean => compared(written).plan.keys.preload === true;
  assert.equal(isPreloaded({}), true);
  assert.equal(isPreloaded({ keys: { preload: false } }), false);
  assert.equal(isPreloaded({ keys: { count: 100_000, valueBytes: 100_000 } }), false);
  assert.equal(isPreloaded({ phases: [{ ...STEADY, name: "preload" }] }), false);
});

test("a pair has the plan's checks, and a warning names those that its phase cannot have", () => {
  const phases = [{ ...STEADY, name: "reads", mix: { "get-linearizable": 1 } }, STEADY];
  const part = compared({ phases, checks: ["linearizable", "watch"] });
  assert.deepEqual(pairPlan(part.plan, part.phase, 10, 1000).checks, ["linearizable"]);
  assert.match(warningsOf(part).join(), /^Dropped checks: watch \(/);
  assert.ok(compared({ phases, checks: ["watch"] }).plan.checks.includes("linearizable"), "some check always runs");
  assert.deepEqual(warningsOf(compared({})), []);
});

test("every dropped fault is named", () => {
  const others = 'Dropped faults: brief, elsewhere, frozen (only delays that cover the phase "steady" can be kept)';
  assert.deepEqual(compared(FAULTY).plan.faults, []);
  assert.deepEqual(warningsOf(compared(FAULTY)), ["Dropped delays: wan (--keep-faults keeps these faults)", others]);
  assert.deepEqual(warningsOf(compared(FAULTY, true)), [others]);
  assert.match(warningsOf(compared({}, true)).join(), /--keep-faults has no effect/);
});

test("a kept delay covers every phase of a valid plan", () => {
  const { plan, phase } = compared(FAULTY, true);
  for (const run of [pairPlan(plan, phase, 10, 20_000), capacityPlan(plan, phase, 20_000)]) {
    assert.deepEqual(validatePlan(run, BUILT_IN), []);
    assert.equal(run.faults.length, run.phases.length);
    for (const derived of run.phases)
      assert.ok(run.faults.some((fault) => fault.phase === derived.name && coversPhase(fault, derived)));
  }
});

test("under a kept delay, thresholds name the phase", () => {
  const { plan, phase } = compared(FAULTY, true);
  assert.deepEqual(readPairedThresholds(["put.steady.p50 < 1s"], plan, phase, 1000).errors, []);
});

test("of the thresholds, only the errors that the phase allows remain", () => {
  const thresholds = ["put.steady.p99 < 1ms", "put.steady.errors < 9%", "put.later.errors < 50%"];
  assert.deepEqual(compared({ phases: FAULTY.phases, thresholds }).plan.thresholds, ["put.run.errors < 9%"]);
  const delayed = { faults: [{ ...DELAY, name: "wan" }], thresholds: ["put.wan.errors < 9%"] };
  assert.deepEqual(compared(delayed, true).plan.thresholds, ["put.run.errors < 9%"]);
  assert.deepEqual(compared(delayed).plan.thresholds, []);
});
