/** The mutant catalogue is consistent, and a run against a real mutant cluster catches its bug. */

import assert from "node:assert/strict";
import { basename } from "node:path";
import { after, test } from "node:test";
import { loadPlanFile } from "../../src/harness/run/plan-file.ts";
import { readVerdict } from "../../src/harness/stored/run-files.ts";
import { AGING } from "../../src/mutants/aging.ts";
import { MUTANTS } from "../../src/mutants/catalogue.ts";
import { DELAYED } from "../../src/mutants/delayed.ts";
import { LONG_KEY_MUTANTS } from "../../src/mutants/long-keys.ts";
import { MEMBERSHIP_MUTANTS } from "../../src/mutants/membership.ts";
import { METADATA_MUTANTS } from "../../src/mutants/metadata.ts";
import { MUTANT_NAMES } from "../../src/mutants/names.ts";
import { RESTORE_MUTANTS } from "../../src/mutants/restores.ts";
import { UNAVAILABLE } from "../../src/mutants/unavailable.ts";
import { STALE_PLAN, Workspace } from "../support/faultline.ts";
import { PLANS } from "../support/mutant-plans.ts";
import { nightlyCases, nightlyTest } from "../support/nightly.ts";

const ACCESS_PLAN = `
name: access
members: 1
flags: { bcrypt-cost: 4 }
clients: { users: 1 }
api: { clients: 1, ratePerSecond: 1, mix: { put: 1 }, permissions: fixed }
phases: [{ name: short, open: { ratePerSecond: 50 }, duration: 200ms, mix: { put: 1 } }]
checks: [auth]
`;

const place = new Workspace(STALE_PLAN);
after(() => place.remove());

test("MUTANT_NAMES lists exactly the mutants that exist", () => {
  const names = [
    ...MUTANTS.map(({ name }) => name),
    ...Object.keys(UNAVAILABLE),
    ...Object.keys(MEMBERSHIP_MUTANTS),
    ...METADATA_MUTANTS.keys(),
    ...LONG_KEY_MUTANTS.keys(),
    ...Object.keys(DELAYED),
    ...Object.keys(AGING),
    ...Object.keys(RESTORE_MUTANTS),
    "snapshot-deadlock",
    "slower",
    "costly-keepalive",
    "costly-txn",
    "unbatched-reads",
    "tiny-knobs",
  ];
  assert.deepEqual(names.sort(), [...MUTANT_NAMES].sort());
});

test("every plan that is listed as catching a mutant is shipped", async () => {
  for (const [name, plan] of Object.entries(PLANS))
    if (plan !== null)
      assert.equal((await loadPlanFile(plan, { target: null, seed: 1 })).plan.name, basename(plan), name);
});

test("the list of plans that catch mutants has a row for every mutant, and no other", () => {
  assert.deepEqual(Object.keys(PLANS).sort(), MUTANT_NAMES.toSorted());
});

test("the permission model finds each hole in logins and administration, however short the load is", async (t) => {
  const access = new Workspace(ACCESS_PLAN);
  t.after(() => access.remove());
  for (const [mutant, anomaly, attempt] of [
    ["auth-any-password", "forbidden login", "login-with-wrong-password"],
    ["auth-open-admin", "forbidden administration", "member-add"],
    ...nightlyCases(["auth-open-disable", "forbidden administration", "auth-disable"]),
  ] as const) {
    const { code, stdout, stderr } = await access.run("--target", `mutant:${mutant}`).ended;
    assert.equal(code, 2, stderr + stdout);
    const [{ findings }] = readVerdict(access.runs().at(-1)).checks;
    assert.ok(
      findings.some((finding) => finding.class === anomaly && finding.text.includes(attempt)),
      stdout,
    );
    assert.ok(stdout.includes(attempt), stdout);
  }
});

nightlyTest("mutant:read-locally violates linearizability when a member is partitioned", async () => {
  const { code, stdout, stderr } = await place.run("--target", "mutant:read-locally").ended;
  assert.equal(code, 2, stderr + stdout);
  const { checks } = readVerdict(place.runs().at(-1) as string);
  assert.deepEqual(
    checks.filter(({ verdict }) => verdict === "invalid").map(({ check }) => check),
    ["linearizable"],
  );
});
