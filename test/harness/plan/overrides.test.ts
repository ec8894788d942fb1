/** The rules that read the target hold however the target is named. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { withTarget } from "../../../src/harness/plan/overrides.ts";
import { readTarget } from "../../../src/harness/plan/target.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { whyImpossible } from "../../../src/harness/run/launch/possible.ts";
import { loadPlanText, type PlanFileOptions } from "../../../src/harness/run/plan-file.ts";
import { planWarnings } from "../../../src/harness/run/plan-warnings.ts";
import { PLAIN_PLAN, REFUSED_PLANS } from "./refused-plans.ts";

const target = "endpoints=127.0.0.1:1";

function load(plan: object, options: PlanFileOptions = {}) {
  return loadPlanText(JSON.stringify(plan), "plan.yaml", ".", options);
}

/** Loads the plan with the running cluster named in each way. */
function loadings(plan: object) {
  return [
    () => load({ ...plan, target }),
    () => load(plan, { target }),
    () => load(plan, { target, scale: { ratePerSecond: 40 } }),
    () => load(plan, { set: [`target=${target}`] }),
  ];
}

const RULES = [
  [REFUSED_PLANS["api.edgeValues"], /api\.edgeValues: needs a cluster that faultline launches/],
  [REFUSED_PLANS.topology, /topology: cannot be set for an external cluster/],
  [REFUSED_PLANS.via, /via: a single member has no followers/],
] as const;

test("a rule about the target holds in the plan, and for --target and --set", async () => {
  for (const [plan, refusal] of RULES) {
    await load(plan);
    for (const loading of loadings(plan)) await assert.rejects(loading, refusal);
  }
});

test("a rule holds for a plan that gets its target after it has been loaded", async () => {
  for (const [written, refusal] of RULES) {
    const { plan, registry } = await load(written);
    const moved = withTarget(plan, readTarget(target, BUILT_IN.targets, "test"), registry);
    assert.match(whyImpossible({ plan: moved, registry }) ?? "", refusal);
  }
});

test("what merely has no effect on a running cluster gets a warning", async () => {
  const written = { ...PLAIN_PLAN, flags: { "election-timeout": 5000 }, env: { GOGC: 50 }, peerTls: true };
  const expected = ["flags", "env", "peerTls"].map(
    (key) => `\`${key}\` does not change a cluster that is already running`,
  );
  for (const loading of loadings(written)) {
    const { plan, registry } = await loading();
    assert.equal(whyImpossible({ plan, registry }), null);
    assert.deepEqual(planWarnings(plan, registry), expected);
  }
  assert.deepEqual(planWarnings((await load(written)).plan, BUILT_IN), []);
});
