/** What a fault's `until` requires of its plan. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { whyNotOnRoles } from "../../../src/harness/plan/roles.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { memberFlags } from "../../../src/harness/run/launch/extra-targets.ts";

function planWith(settings: string, loop = "open: { ratePerSecond: 1 }"): Plan {
  const text = `{ name: p, ${settings}, phases: [{ name: p, ${loop}, duration: 9s, mix: { update: 1 } }],
    faults: [{ pause: { member: n1 }, phase: p, until: needs-snapshot }] }`;
  return parsePlan(text, "p", () => 1, BUILT_IN);
}

test("a fault that lasts until a snapshot is needed gets a short log, and needs etcd's flags and a quorum", () => {
  assert.equal(memberFlags(planWith("members: 3"), BUILT_IN)["--snapshot-count"], 300);
  assert.throws(() => planWith("members: 2"), / members: /);
  assert.throws(() => planWith("members: 3", "closed: { concurrency: 1 }"), / faults\.0\.phase: /);
  assert.notEqual(whyNotOnRoles(planWith("target: kine-postgres"), BUILT_IN.faults), null);
});
