/** A plan's `apps`, and its phases without load. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { instanceNames } from "../../../../src/harness/apps/model/app.ts";
import { isIdle } from "../../../../src/harness/model/plan.ts";
import { planText } from "../../../../src/harness/plan/plan.ts";
import { type LoadedPlan, loadPlanText, type PlanFileOptions } from "../../../../src/harness/run/plan-file.ts";

const WORKER = { name: "worker", command: ["node", "worker.js", "{endpoints}"], count: 2 };
const PHASES = [{ name: "steady", duration: "30s" }];

function load(fields: object, options: PlanFileOptions = { trust: true }): Promise<LoadedPlan> {
  const text = JSON.stringify({ name: "p", seed: 1, apps: [WORKER], phases: PHASES, ...fields });
  return loadPlanText(text, "p.yaml", "/plans", options);
}

test("a plan with an application and an idle phase comes back from plan.json and plan.yaml in another folder", async () => {
  const { plan, registry } = await load({ apps: [{ ...WORKER, dir: "app" }] });
  assert.deepEqual(plan.apps?.flatMap(instanceNames), ["worker-n1", "worker-n2"]);
  assert.equal(plan.apps?.[0]?.dir, "/plans/app");
  assert.deepEqual(plan.phases.map(isIdle), [true]);
  for (const text of [JSON.stringify(plan), planText(plan, registry)])
    assert.deepEqual((await loadPlanText(text, "stored", "/reports/run", { trust: true })).plan, plan);
});

test("the commands that examine an application come back from a stored plan, and need consent", async () => {
  const commands = {
    ready: { command: ["ready"], within: "5s" },
    probe: { command: ["probe"], every: "1s", timeout: "2s" },
    verify: { command: ["verify"], each: true, within: "3s" },
  };
  const view = { prefix: "k", snapshot: "all", maxLag: "4s", writes: { key: "k{n}", every: "1s" } };
  const { plan, registry } = await load({ apps: [{ ...WORKER, ...commands, view }] });
  for (const text of [JSON.stringify(plan), planText(plan, registry)])
    assert.deepEqual((await loadPlanText(text, "stored", "/reports/run", { trust: true })).plan, plan);
  for (const [key, value] of Object.entries(commands))
    await assert.rejects(load({ apps: [{ name: "client", [key]: value }] }, {}), /requires `command`/);
});

test("an application's command needs consent, and its endpoints alone do not", async () => {
  await assert.rejects(load({}, {}), /runs the commands of worker .* add --trust/);
  assert.equal((await load({ apps: [{ name: "client" }] }, {})).plan.apps?.length, 1);
  await assert.rejects(load({ apps: [{ name: "client", prepare: ["true"] }] }, {}), /prepare: requires `command`/);
});

test("an idle phase needs an application, and a mix still needs a loop", async () => {
  await assert.rejects(load({ apps: undefined }), /requires exactly one of `open`/);
  await assert.rejects(load({ phases: [{ ...PHASES[0], mix: { put: 1 } }] }), /requires exactly one of `open`/);
  await assert.rejects(load({ phases: [{ ...PHASES[0], closed: { concurrency: 1 } }] }), /mix: required/);
});

test("users for an application alone bring no check that needs recorded requests", async () => {
  const { plan } = await load({ clients: { users: 1 } });
  assert.equal(plan.checks.includes("auth"), false);
});

test("applications have distinct names", async () => {
  await assert.rejects(load({ apps: [WORKER, WORKER] }), /another application or a role is named "worker"/);
});

test("an idle phase stays idle when the plan is scaled", async () => {
  const { plan } = await load({}, { trust: true, scale: { durationMs: 5000 } });
  assert.deepEqual(plan.phases[0]?.loop, { kind: "open", ratePerSecond: 0, arrivals: "even" });
  assert.equal(plan.phases[0]?.durationMs, 5000);
});
