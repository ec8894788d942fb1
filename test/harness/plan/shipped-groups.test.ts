/** The groups in which `faultline plans` lists the shipped plans. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { shippedPlans } from "../../../src/harness/plan/shipped.ts";
import { groupPlans, PLAN_GROUPS } from "../../../src/harness/plan/shipped-groups.ts";
import { faultlineInProcess } from "../../support/in-process.ts";

test("each shipped plan is in exactly one group, and the groups name no other", () => {
  const entries = new Set(shippedPlans().map(({ name }) => name.replace(/\/.*/, "/")));
  assert.deepEqual(PLAN_GROUPS.flatMap(({ plans }) => plans).sort(), [...entries].sort());
});

test("a plan that is added to the folder is listed too", () => {
  const groups = groupPlans([{ name: "mine" }, { name: "bugs/new" }, { name: "quickstart" }]);
  assert.deepEqual(
    groups.map(({ name, plans }) => `${name}: ${plans.map((plan) => plan.name)}`),
    ["start: quickstart", "bugs: bugs/new", "other: mine"],
  );
});

test("the JSON stays one list in the order of the names, and adds each plan's group", async () => {
  const listed = JSON.parse((await faultlineInProcess("plans", "--json")).stdout);
  assert.deepEqual(
    listed.map(({ group: _, ...plan }) => plan),
    shippedPlans(),
  );
  assert.equal(listed.find(({ name }) => name === "quickstart").group, "start");
});

test("the bug plans are listed only on request", async () => {
  const [usual, bugs] = [await faultlineInProcess("plans"), await faultlineInProcess("plans", "--bugs")];
  const listed = [usual, bugs].map(({ stdout }) => [...stdout.matchAll(/^ {2}(\S+)/gm)].map(([, name]) => name).sort());
  const names = shippedPlans().map(({ name }) => name);
  const expected = [false, true].map((isBug) => names.filter((name) => name.startsWith("bugs/") === isBug).sort());
  assert.deepEqual(listed, expected);
  assert.match(usual.stdout, /\n\d+ more plans reproduce known bugs: .* plans --bugs\n/);
});
