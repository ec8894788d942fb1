/** When a failure of `verify` on a generated plan counts, with scripted control runs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { failureName } from "../../../../src/harness/model/failure.ts";
import type { Plan } from "../../../../src/harness/model/plan.ts";
import type { CheckResult } from "../../../../src/harness/model/verdict.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { HuntFeedback } from "../../../../src/harness/reproduce/hunt/feedback/findings.ts";
import { hunt } from "../../../../src/harness/reproduce/hunt/hunt.ts";
import { Controls } from "../../../../src/harness/reproduce/trials/controls.ts";
import { problemName } from "../../../../src/harness/reproduce/trials/problems.ts";
import { type TrialRecord, trialOf } from "../../../../src/harness/reproduce/trials/trial.ts";
import { Series } from "../../../../src/harness/run/series/series.ts";
import { FakeContext } from "../../run/series/series-context.ts";
import { VALID, verdictOf } from "../failures.ts";

const TEXT = `name: p
apps: [{ name: counter, command: [a], verify: [b] }]
phases: [{ name: p, duration: 9s }]
faults: [{ lose-response: { app: counter }, phase: p }]`;
const PLAN = parsePlan(TEXT, "p", () => 1, BUILT_IN);
const PASSED: CheckResult = { ...VALID, check: "app-verify" };
const FAILED: CheckResult = { ...PASSED, verdict: "invalid" };
const UNDECIDED: CheckResult = { ...PASSED, verdict: "unknown" };

function runWith(...checks: readonly CheckResult[]): TrialRecord {
  return { plan: PLAN, folder: "run", ...trialOf(verdictOf({ checks }), []) };
}

/** Controls that end in these ways, one after the other. */
function scripted(...ends: TrialRecord[]): Controls {
  return new Controls(async ({ faults, phases, apps }: Plan) => {
    assert.deepEqual([faults, phases, apps], [[], PLAN.phases, PLAN.apps]);
    return ends.shift() ?? assert.fail("an unexpected control run");
  });
}

test("a failure counts if its control passes, which runs once for all seeds and faults", async () => {
  const controls = scripted(runWith(PASSED));
  const other = { ...runWith(FAILED), plan: { ...PLAN, seed: 2, faults: [...PLAN.faults, ...PLAN.faults] } };
  for (const run of [runWith(FAILED), other]) assert.equal(await controls.confirm(run), run);
});

test("a failure is inconclusive if its control fails, is undecided, or has no verdict", async () => {
  const ends = [
    runWith(FAILED),
    runWith(UNDECIDED),
    runWith({ ...UNDECIDED, judged: 0 }),
    { ...runWith(), folder: "" },
  ];
  for (const end of ends) {
    const { status, failures, doubts, evidence } = await scripted(end).confirm(runWith(FAILED));
    assert.deepEqual([status, failures, doubts.map(problemName)], ["INCONCLUSIVE", [], ["app-verify undecided"]]);
    assert.deepEqual(
      evidence.map(({ waived }) => waived?.by),
      ["failed-control"],
    );
  }
});

test("an undecided control is run again for the next failure", async () => {
  const controls = scripted(runWith(UNDECIDED), runWith(PASSED));
  await controls.confirm(runWith(FAILED));
  assert.equal((await controls.confirm(runWith(FAILED))).status, "FAIL");
});

test("a crash in a control is a failure of the hunt, and decides nothing about verify", async () => {
  const failed = runWith(FAILED);
  const crash = { kind: "crash", site: "panic" } as const;
  const controls = scripted({ ...failed, failures: [...failed.failures, crash] });
  const { kinds } = await hunt(new Series(new FakeContext(), { lanesMax: 1 }), {
    plansMax: 1,
    feedback: new HuntFeedback(BUILT_IN),
    run: () => controls.confirm(failed),
    takeCrashedControls: () => controls.takeCrashed(),
    shrink: null,
    discard: () => undefined,
  });
  assert.deepEqual(
    kinds.map(({ failure }) => failure.kind),
    ["inconclusive", "crash"],
  );
});

test("a candidate without faults does not reproduce a failure that needed one", async () => {
  const run = { ...runWith(FAILED), plan: { ...PLAN, faults: [] } };
  assert.deepEqual((await scripted(runWith(PASSED)).confirm(run, PLAN)).failures, []);
});

test("waiver failed-control stops at other checks, and at an original that needs no fault", async () => {
  const exited = { ...FAILED, check: "app-exits" };
  const both = await scripted(runWith(FAILED)).confirm(runWith(FAILED, exited));
  assert.deepEqual([both.status, both.failures.map(failureName)], ["FAIL", ["app-exits"]]);
  assert.equal((await scripted().confirm(runWith(PASSED, exited))).status, "FAIL");
  const run = runWith(FAILED);
  assert.equal(await scripted(runWith(FAILED)).confirm(run, PLAN), run);
  assert.equal(await scripted().confirm(run, { ...PLAN, faults: [] }), run);
});
