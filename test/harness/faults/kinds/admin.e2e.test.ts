/** The fault `admin` between the steps of a membership change, in a whole run. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ADMIN_CLIENT } from "../../../../src/harness/model/account.ts";
import { readSamples, readVerdict } from "../../../../src/harness/stored/run-files.ts";
import { Workspace } from "../../../support/faultline.ts";

/** `admin` lasts until after the learner was added, but its regular requests come too rarely to meet it. */
const PLAN = `
name: learner
members: 1
flags: { strict-reconfig-check: false }
phases:
  - { name: steady, open: { ratePerSecond: 20 }, duration: 4s, mix: { put: 1 } }
faults:
  - { admin: { requests: [invalid, member-update], every: 1h }, phase: steady }
  - { grow: { by: 1, learner: true }, phase: steady, at: 100ms, duration: 100ms }
`;

test("a new learner gets its requests, the account counts them, and an update that promotes it fails", async (t) => {
  const workspace = new Workspace(PLAN);
  t.after(() => workspace.remove());
  const { code, stdout, stderr } = await workspace.run("--target", "mutant:update-promotes", "--seed", "1").ended;
  assert.equal(code, 2, stderr + stdout);
  const folder = workspace.runs()[0] as string;
  const { findings = [] } = readVerdict(folder).checks.find(({ check }) => check === "admin") ?? {};
  assert.deepEqual(
    findings.map(({ rule, shape }) => [rule, shape]),
    [["Unchanged", "MemberUpdate of a learner"]],
  );
  const { account = [] } = readSamples(folder);
  const adds = account.find(({ workload, shape }) => workload === ADMIN_CLIENT && shape === "Cluster/MemberAdd");
  assert.equal(adds?.outcomes.ok, 1);
  assert.ok(adds.outcomes.expected > 0, "a second learner was refused");
});
