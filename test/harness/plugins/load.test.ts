/** A plugin that only a plan or a run folder names is never imported without the user's consent. */
import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { planText } from "../../../src/harness/plan/plan.ts";
import { check, loadPlan } from "../../../src/index.ts";
import { temporaryDirectory } from "../cluster/support.ts";

/** Writes a plugin that leaves a file beside itself when it is imported. */
function writePlugin(file: string, name = "mine"): string {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(
    file,
    `import { writeFileSync } from "node:fs";
     writeFileSync(${JSON.stringify(`${file}.ran`)}, "");
     export default { checks: [{ name: "${name}", label: "L", description: "D", check: () => ({ checked: 1, findings: [] }) }] };`,
  );
  return file;
}

const hasRun = (plugin: string): boolean => existsSync(`${plugin}.ran`);

function setUp(t: TestContext, named = "[p.mjs]") {
  const folder = realpathSync(temporaryDirectory(t));
  const plan = join(folder, "plan.yaml");
  const phases = "phases: [{ name: a, open: { ratePerSecond: 1 }, duration: 1s, mix: { put: 1 } }]";
  writeFileSync(plan, `name: p\nplugins: ${named}\n${phases}\n`);
  return { folder, plan, plugin: writePlugin(join(folder, "p.mjs")) };
}

test("a plan's plugin is imported only with trust, or when the caller names the same file", async (t) => {
  for (const consent of ["trust", "plugins"]) {
    const { plan, plugin } = setUp(t);
    await assert.rejects(loadPlan(plan), /plan\.yaml names a plugin, .* add --plugin \S+p\.mjs or --trust$/);
    assert.equal(hasRun(plugin), false);
    const loaded = await loadPlan(plan, consent === "trust" ? { trust: true } : { plugins: [plugin] });
    assert.deepEqual([loaded.plan.plugins, loaded.plan.checks.at(-1)], [[plugin], "mine"]);
    assert.ok(planText(loaded.plan, loaded.registry).includes(plugin));
  }
});

test("consent for one file does not extend to another, whatever its name", async (t) => {
  const { folder, plan, plugin } = setUp(t, "p.mjs");
  await assert.rejects(loadPlan(plan, { plugins: [writePlugin(join(folder, "other", "p.mjs"))] }), /names a plugin/);
  assert.equal(hasRun(plugin), false);
});

test("the caller's copy stands in for a plugin path from another machine", async (t) => {
  const { plan, plugin } = setUp(t, "[/home/colleague/p.mjs]");
  await assert.rejects(loadPlan(plan, { trust: true }), /does not exist; pass your copy of p\.mjs with --plugin$/);
  assert.deepEqual((await loadPlan(plan, { plugins: [plugin] })).plan.plugins, [plugin]);
});

test("a plan cannot name a URL or a package in place of a file", async (t) => {
  for (const named of ['["data:text/javascript,throw 1"]', "[yaml]", "[.]"])
    await assert.rejects(loadPlan(setUp(t, named).plan, { trust: true }), /does not exist/);
  await assert.rejects(loadPlan(setUp(t, "{ a: b }").plan), /plugins: expected a list/);
});

test("a plugin that cannot be imported gives a one-line error", async (t) => {
  const { plan, plugin } = setUp(t);
  writeFileSync(plugin, "export default {");
  await assert.rejects(loadPlan(plan, { trust: true }), {
    name: "PlanError",
    message: /^plugin \S+ cannot be loaded: .*$/,
  });
  await assert.rejects(loadPlan("short", { plugins: ["absent.mjs"] }), { message: "plugin absent.mjs: no such file" });
});

test("a run folder needs the same consent, and keeps its verdict while its check is missing", async (t) => {
  const { folder, plugin } = setUp(t);
  const run = join(folder, "run");
  cpSync("test/harness/report/released-run", run, { recursive: true });
  const read = (name: string): string => readFileSync(join(run, name), "utf8");
  const [stored, verdict] = [{ ...JSON.parse(read("plan.json")), checks: ["mine"] }, read("verdict.json")];
  writeFileSync(join(run, "plan.json"), JSON.stringify(stored));
  await assert.rejects(check(run), /unknown check mine; pass the plugin/);
  writeFileSync(join(run, "plan.json"), JSON.stringify({ ...stored, plugins: [plugin] }));
  await assert.rejects(check(run), /names a plugin/);
  await assert.rejects(loadPlan(run), /names a plugin/);
  assert.deepEqual([hasRun(plugin), read("verdict.json")], [false, verdict]);
  assert.deepEqual(
    (await check(run, { trust: true })).checks.map(({ verdict }) => verdict),
    ["valid"],
  );
});
