/** plan.json has the limit of a failover, and a plan that is read from it keeps that limit's meaning. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { limitNs } from "../../../../src/harness/apps/checks/failover.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";

const TTL_MS = 60_000;
const parse = (value: object) => parsePlan(JSON.stringify(value), "p", () => 1, BUILT_IN);
const PLAN = parse({
  name: "p",
  phases: [{ name: "p", duration: "5s" }],
  apps: [{ name: "a", command: ["app"], leads: { from: "leading", outputDelay: "0s" } }],
});

/** The limit in seconds with these stored fields: for `check`, and for a run that repeats the plan. */
function limits(fields: object): number[] {
  const [app] = PLAN.apps;
  const stored = { ...PLAN, apps: [{ ...app, leads: { ...app.leads, ...fields } }] };
  return [stored, parse(stored)].map(({ apps }) => limitNs(apps[0], TTL_MS) / 1e9);
}

test("the default limit is stored, and still follows the TTL", () => {
  assert.equal(PLAN.apps[0].leads.withinMs, 30_000);
  assert.deepEqual(parse(PLAN), PLAN);
  assert.deepEqual(limits({}), [90, 90]);
});

test("the limits of earlier releases, and an edited one, keep their meaning", () => {
  assert.deepEqual(limits({ withinAddsTtl: undefined }), [30, 30]);
  assert.deepEqual(limits({ withinAddsTtl: undefined, withinMs: undefined }), [90, 90]);
  assert.deepEqual(limits({ withinMs: 5000 }), [5, 5]);
});
