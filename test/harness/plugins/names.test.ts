/**
 * A released plugin keeps a name that faultline takes later. The names come from the schema and the registry, so each
 * new key and kind is tested too.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { z } from "zod";
import { accountNameOf, MIX, WATCHERS } from "../../../src/harness/model/account.ts";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { withWorkloadNames } from "../../../src/harness/model/workload-keys.ts";
import { duration } from "../../../src/harness/plan/duration.ts";
import { faultsSchema } from "../../../src/harness/plan/faults.ts";
import { schemaAt } from "../../../src/harness/plan/json-schema.ts";
import { planText } from "../../../src/harness/plan/plan.ts";
import { planSchemas } from "../../../src/harness/plan/schema.ts";
import { settingsOf } from "../../../src/harness/plan/workloads.ts";
import { withPlugin } from "../../../src/harness/plugins/plugin.ts";
import { type KindType, RESERVED_NAMES } from "../../../src/harness/plugins/reserved-names.ts";
import { BUILT_IN, hasPluginClients, type Registry } from "../../../src/harness/registry.ts";
import { loadPlanText } from "../../../src/harness/run/plan-file.ts";
import { readPlan } from "../../../src/harness/stored/run-files.ts";
import { slowTest } from "../../support/effort.ts";
import { temporaryFolder } from "../../support/resources.ts";

const PLAN = { name: "p", phases: [{ name: "a", open: { ratePerSecond: 1 }, duration: "1s", mix: { put: 1 } }] };
const unused = (): never => assert.fail("nothing runs");
/** Has what a kind of any type needs. */
const KIND = {
  description: "Mine.",
  label: "Mine",
  settings: z.strictObject({ count: z.int().default(1), wait: duration.optional() }),
  resolve: unused,
  inject: unused,
  open: unused,
  check: unused,
};

/** The keys at `path` of a plan that a released plugin may have as the name of a kind. */
function laterKeys(type: KindType, path: readonly PropertyKey[]): readonly string[] {
  const keys = Object.keys(schemaAt(planSchemas(BUILT_IN).json, path)?.properties ?? {});
  return keys.filter((key) => key === key.toLowerCase() && !RESERVED_NAMES[type].includes(key));
}

/** Loads a plan, and checks that its plan.json and plan.yaml load as the same plan. */
async function load(more: object, registry: Registry, set: readonly string[] = []): Promise<Plan> {
  const { plan } = await loadPlanText(JSON.stringify({ ...PLAN, ...more }), "p", ".", { registry, set });
  for (const text of [JSON.stringify(withWorkloadNames(plan)), planText(plan, registry)])
    assert.deepEqual((await loadPlanText(text, "p", ".", { registry })).plan, plan);
  return plan;
}

test("no name has been reserved since release e8000bac", () => {
  assert.equal(Object.values(RESERVED_NAMES).flat().length, 75);
  assert.ok(["apps", "topology"].every((key) => laterKeys("workload", []).includes(key)));
  assert.ok(laterKeys("fault", ["faults", 0]).includes("until"));
});

test("a plugin's kind replaces each later built-in kind", () => {
  for (const type of ["target", "fault", "workload", "check"] as const)
    for (const { name } of BUILT_IN[`${type}s`].filter(({ name }) => !RESERVED_NAMES[type].includes(name))) {
      const kinds = withPlugin(BUILT_IN, { [`${type}s`]: [{ ...KIND, name }] }, "p.mjs")[`${type}s`];
      assert.deepEqual(
        kinds.flatMap((kind) => (kind.name === name ? kind.description : [])),
        ["Mine."],
      );
    }
});

for (const name of laterKeys("workload", []).filter((key) => BUILT_IN.workloads.every(({ name }) => name !== key)))
  test(`a plugin's workload may be named ${name}`, async (context) => {
    const folder = temporaryFolder(context);
    const workload = { ...KIND, name };
    const check = {
      ...KIND,
      name: "mine",
      whyNotApplicable: (plan: Plan) => (plan[name] === null ? "it is off" : null),
    };
    const registry = withPlugin(BUILT_IN, { workloads: [workload], checks: [check] }, "p.mjs");
    const enabled = await load({ [name]: { wait: "2s" } }, registry, [`${name}.count=3`]);
    const disabled = await load({}, registry);
    for (const [plan, settings] of [
      [enabled, { count: 3, wait: 2000 }],
      [disabled, null],
    ] as const) {
      assert.equal(plan.checks.includes("mine"), settings !== null);
      const stored = withWorkloadNames(plan);
      assert.deepEqual(stored[name], settings);
      writeFileSync(join(folder, "plan.json"), JSON.stringify(stored));
      for (const loaded of [plan, readPlan(folder)]) {
        assert.equal(loaded[name], undefined, `model/workload-keys.ts must list ${name}`);
        assert.deepEqual(settingsOf(loaded, workload), settings);
      }
    }
  });

slowTest(
  "a plugin's fault may be named like any later key of a fault, and is read as leniently as another",
  async () => {
    for (const name of laterKeys("fault", ["faults", 0])) {
      const registry = withPlugin(BUILT_IN, { faults: [{ ...KIND, name }] }, "p.mjs");
      const { faults } = await load({ faults: [{ [name]: { count: "1_000" }, phase: "a" }] }, registry);
      assert.deepEqual(faults[0]?.fault, { kind: name, count: 1000 });
      await assert.rejects(load({ faults: [{ [name]: { cont: 1 }, phase: "a" }] }, registry), /did you mean count/);
    }
  },
);

test("a plugin's fault named restore does not get the check of the built-in one", async () => {
  const settings = z.strictObject({ from: z.string(), bump: z.boolean() });
  const registry = withPlugin(BUILT_IN, { faults: [{ ...KIND, name: "restore", settings }] }, "p.mjs");
  const { checks } = await load({ faults: [{ restore: { from: "backup", bump: true }, phase: "a" }] }, registry);
  assert.ok(!checks.includes("restore"));
});

test("a kind that replaces a built-in one still counts as a client that may change the metadata", () => {
  const counts = (type: string, name: string): boolean =>
    hasPluginClients(withPlugin(BUILT_IN, { [type]: [{ ...KIND, name }] }, "p.mjs"));
  assert.ok(counts("faults", "restore"));
  assert.ok(counts("faults", "admin"));
  assert.ok(counts("workloads", "mine"));
  assert.ok(!counts("checks", "restore"));
});

test("a plugin's requests are not counted as the run's own", () => {
  assert.deepEqual([MIX, WATCHERS, "leases"].map(accountNameOf), ["plugin mix", "plugin watchers", "leases"]);
});

test("a fault's kind is told from the common keys even if its schema returns an instance of a class", () => {
  class Settings {
    readonly level = 1;
  }
  const kind = { name: "own", description: "A fault.", settings: z.object({}).transform(() => new Settings()) };
  const [written] = faultsSchema([kind]).parse([{ own: {}, phase: "steady" }]);
  assert.deepEqual(written?.fault, { kind: "own", level: 1 });
});
