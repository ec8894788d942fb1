/** Tests that a plugin works in `suite`, `hunt` and `shrink`, on real members. */
import assert from "node:assert/strict";
import { appendFileSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { parse } from "yaml";
import { faultline, Workspace } from "../support/faultline.ts";

/** A plugin whose check fails whenever its workload `alarm` ran. Its fault does nothing, and `feed` needs a URL. */
const PLUGIN = `
import { z } from ${JSON.stringify(import.meta.resolve("zod"))};
const kind = (name, settings = {}) => ({ name, description: name, settings: z.strictObject(settings) });
const open = async () => ({});
export default {
  faults: [{ ...kind("hiccup"), inject: async () => ({ members: [], description: "nothing" }) }],
  workloads: [
    { ...kind("alarm"), open: async (_, { record }) => ({ during: async () => record("alarm", {}) }) },
    { ...kind("feed", { url: z.url() }), open },
  ],
  checks: [{
    name: "quiet", label: "Quiet", description: "No alarm.",
    check: ({ custom = [] }) => ({ checked: 1, findings: custom.slice(0, 1).map(() => ({ text: "an alarm rang" })) }),
  }],
};
`;
const PLAN = `
name: alarmed
plugins: [plugin.mjs]
members: 1
clients: { deadline: 30s }
alarm: {}
phases: [{ name: rush, closed: { concurrency: 1 }, duration: 100ms, mix: { put: 1 } }]
checks: [quiet]
`;
const SUITE = `
name: own
budget: 10m
mustFail: null
plans: [{ plan: small.yaml, name: alarmed }]
known: [{ target: ts, plan: alarmed, check: quiet }]
`;
/** With the plugin, this seed's plan is short, has one member and no fault, and enables `alarm` but not `api`. */
const HUNT_SEED = "8038";

function setUp(t: TestContext, plan: string): { place: Workspace; plugin: string; flags: readonly string[] } {
  const place = new Workspace(plan);
  t.after(() => place.remove());
  const plugin = join(realpathSync(place.folder), "plugin.mjs");
  writeFileSync(plugin, PLUGIN);
  return { place, plugin, flags: ["--out", place.reports, "--json"] };
}

test("a suite hands its plugin flags to each run, and may list a plugin's check as known", async (t) => {
  const { place, plugin, flags } = setUp(t, PLAN);
  const suite = join(place.folder, "suite.yaml");
  writeFileSync(suite, SUITE);
  const refused = await faultline("suite", suite, ...flags);
  assert.equal(refused.code, 64);
  assert.match(refused.stderr, /plugin.*--trust/);

  const first = await faultline("suite", suite, "--plugin", plugin, ...flags);
  assert.equal(first.code, 0, first.stdout + first.stderr);
  const { runs, digest } = JSON.parse(first.stdout);
  assert.deepEqual(runs[0].broken, ["quiet"]);
  assert.ok(runs[0].command.includes(` --plugin ${plugin} `), runs[0].command);

  appendFileSync(plugin, "// edited\n");
  const second = await faultline("suite", suite, "--trust", ...flags);
  assert.equal(second.code, 0, second.stdout + second.stderr);
  assert.notEqual(JSON.parse(second.stdout).digest, digest);
});

test("a hunt enables a plugin's workload, and names the plugin in its plan and its repeat command", async (t) => {
  const { plugin, flags } = setUp(t, PLAN);
  const limits = ["--seed", HUNT_SEED, "--plans", "1", "--skip-shrinking"];
  const { code, stdout, stderr } = await faultline("hunt", "--plugin", plugin, ...limits, ...flags);
  assert.equal(code, 2, stdout + stderr);
  assert.match(stderr, /\bfeed\b.*`ranges`/);
  const { kinds, outcome, coverage, report } = JSON.parse(stdout);
  assert.equal(kinds[0].failure, "quiet");
  assert.deepEqual(parse(readFileSync(join(kinds[0].first.folder, "plan.yaml"), "utf8")).plugins, [plugin]);
  assert.ok(outcome.reasons[0].details[0].endsWith(`--plans 1 --plugin ${plugin}`));
  assert.ok(coverage.some(({ name, verified }) => name === "quiet" && verified === 1));
  assert.ok(coverage.every(({ name }) => name !== "feed"));
  assert.match(readFileSync(report, "utf8"), /<h2.*quiet.*<h2.*feed/s);
});

test("shrink needs consent for a plan's plugin, drops an unneeded fault, and names the plugin in the result", async (t) => {
  const { place, plugin, flags } = setUp(t, `${PLAN}faults: [{ hiccup: {}, phase: rush }]\n`);
  assert.equal((await faultline("shrink", place.plan, ...flags)).code, 64);
  // One run reproduces the failure, and one shows that it does not need the fault.
  const { code, stdout, stderr } = await faultline("shrink", place.plan, "--trust", "--runs", "2", ...flags);
  assert.equal(code, 0, stdout + stderr);
  const { failure, text } = JSON.parse(stdout);
  const { plugins, alarm, faults } = parse(text);
  assert.deepEqual([failure, plugins, alarm, faults], ["quiet", [plugin], {}, undefined]);
});
