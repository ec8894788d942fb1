/** Stores whose responses prove nothing do not pass, and one that only words its errors differently does. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { CheckResult } from "../../../src/harness/model/verdict.ts";
import { readVerdict } from "../../../src/harness/stored/run-files.ts";
import { faultline, type Workspace } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";
import { runOnFlawed, workspaceOf } from "./runs.ts";

const USERS = { members: 1, flags: { "bcrypt-cost": 4 }, clients: { users: 1 }, checks: ["auth"] };
const PERMISSIONS = { ...USERS, api: { clients: 1, ratePerSecond: 1, mix: { put: 1 }, permissions: "fixed" } };

function resultOf(workspace: Workspace, name: string): CheckResult {
  return readVerdict(workspace.runs()[0]).checks.find(({ check }) => check === name);
}

test("an unguarded call with an error in other words is named, and passes neither `run` nor `check`", async (t) => {
  const workspace = workspaceOf(t, 0.2, PERMISSIONS);
  const run = await runOnFlawed(workspace, "unguarded-in-other-words");
  for (const { code, stdout, stderr } of [run, await faultline("check", workspace.runs()[0])]) {
    assert.equal(code, 3, stdout + stderr);
    assert.match(stdout, /member-remove \("not found: no such member, request \d+"\)/);
  }
});

test("errors in other words pass if their calls are guarded or not implemented", async (t) => {
  const workspace = workspaceOf(t, 0.2, PERMISSIONS);
  const { code, stdout, stderr } = await runOnFlawed(workspace, "guarded-in-other-words");
  assert.equal(code, 0, stdout + stderr);
  const { verdict, summary } = resultOf(workspace, "auth");
  assert.equal(verdict, "valid");
  assert.match(summary, /: downgrade, role-delete\.$/);
});

nightlyTest("one denial of an authorized user is a violation in any words", async (t) => {
  const workspace = workspaceOf(t, 1, USERS);
  const { code, stdout, stderr } = await runOnFlawed(workspace, "denies-once-in-other-words");
  assert.equal(code, 2, stdout + stderr);
  assert.match(resultOf(workspace, "auth").findings[0].text, /permission denied: forbidden/);
});

nightlyTest("members do not agree by all reporting the hash 0, or by all refusing a list", async (t) => {
  const workspace = workspaceOf(t, 1, { members: 3 });
  const { code, stdout, stderr } = await runOnFlawed(workspace, "says-nothing");
  assert.equal(code, 3, stdout + stderr);
  const [hashes, converged] = [resultOf(workspace, "hashes"), resultOf(workspace, "converged")];
  assert.deepEqual([hashes.verdict, converged.verdict], ["unknown", "unknown"]);
  assert.match(hashes.summary, /\b0\b.*maintenance\.hash-kv/);
  assert.match(converged.summary, /leases \(busy\)/);
});

nightlyTest("a store without the calls has not refused their invalid requests", async (t) => {
  const faults = [{ admin: { requests: ["invalid"] } }];
  const workspace = workspaceOf(t, 2, { members: 1, faults, checks: ["admin"] });
  const { code, stdout, stderr } = await runOnFlawed(workspace, "lacks-administration");
  assert.equal(code, 3, stdout + stderr);
  assert.equal(resultOf(workspace, "admin").cause, "nothing-to-check");
});

nightlyTest('"lease not found" in other words passes only if it is true', async (t) => {
  const plan = { members: 1, api: { clients: 3, ratePerSecond: 70 } };
  const honest = await runOnFlawed(workspaceOf(t, 12, plan), "no-lease-in-other-words");
  assert.equal(honest.code, 0, honest.stdout + honest.stderr);
  const lying = await runOnFlawed(workspaceOf(t, 5, plan), "denies-leases-in-other-words");
  assert.equal(lying.code, 2, lying.stdout + lying.stderr);
  assert.match(lying.stdout, /premature expiry.*no such thing/);
});
