/** A plugin cannot take a name that faultline has. The stored runs of plugins that once could still open. */
import assert from "node:assert/strict";
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { gunzipSync, gzipSync } from "node:zlib";
import { parse } from "yaml";
import { z } from "zod";
import { faultsSchema } from "../../../src/harness/plan/faults.ts";
import { withPlugin } from "../../../src/harness/plugins/plugin.ts";
import { BUILT_IN, hasPluginClients } from "../../../src/harness/registry.ts";
import { readPlan } from "../../../src/harness/stored/run-files.ts";
import { faultlineInProcess } from "../../support/in-process.ts";
import { temporaryFolder } from "../../support/resources.ts";

const unused = (): never => assert.fail("nothing runs");
/** Has what a kind of any type needs. */
const KIND = {
  description: "Mine.",
  label: "Mine",
  settings: z.strictObject({}),
  resolve: unused,
  inject: unused,
  open: unused,
  check: unused,
};

const OTHER_NAMES = {
  target: [],
  fault: ["name", "until", "every"],
  workload: ["phases", "apps", "costs", "epochs", "topology", "mix", "watchers"],
  check: ["liveness", "run", "crash"],
};

test("a built-in name is refused, with a name that is accepted instead", () => {
  for (const type of ["target", "fault", "workload", "check"] as const) {
    const add = (name: string) => withPlugin(BUILT_IN, { [`${type}s`]: [{ ...KIND, name }] }, "p.mjs");
    for (const name of [...BUILT_IN[`${type}s`].map(({ name }) => name), ...OTHER_NAMES[type]]) {
      const message = `plugin p.mjs: ${type} ${name}: the name is already in use; rename it in the plugin and in your plans, for example to my-${name}`;
      assert.throws(() => add(name), { message });
    }
    add(`my-${BUILT_IN[`${type}s`][0].name}`);
  }
});

test("a plugin's fault or workload counts as a client that may change the metadata", () => {
  const counts = (type: string): boolean =>
    hasPluginClients(withPlugin(BUILT_IN, { [type]: [{ ...KIND, name: "mine" }] }, "p.mjs"));
  assert.deepEqual(["faults", "workloads", "checks"].map(counts), [true, true, false]);
});

/**
 * A run of 0.10.0 whose plugin had the workloads `apps`, `topology`, `epochs` and `costs`, the faults `cut-link`,
 * `restore` and `clock`, and the check `admin`.
 */
function storedRun(t: TestContext): string {
  const folder = temporaryFolder(t);
  cpSync("test/harness/stored/85b4b6425/plugin-names", folder, { recursive: true });
  return folder;
}

/** Writes the plugin of that run as it is after the upgrade, and returns its path. */
function renamedPlugin(folder: string): string {
  const plugin = join(folder, "own.mjs");
  const check = "check: () => ({ checked: 1, findings: [] })";
  writeFileSync(
    plugin,
    `export default { checks: [{ name: "my-admin", label: "Mine", description: "Mine.", ${check} }] };`,
  );
  return plugin;
}

test("a stored plan keeps a plugin's settings, and none of them is taken for faultline's", (t) => {
  const plan = readPlan(storedRun(t));
  const names = ["apps", "topology", "epochs", "costs"];
  assert.deepEqual(
    names.filter((name) => name in plan),
    [],
  );
  assert.deepEqual(
    names.map((name) => plan[`workload:${name}`]),
    [{ count: 1 }, { count: 2 }, { count: 3 }, null],
  );
  assert.deepEqual(plan.faults[0].fault, { kind: "cut-link", as: "silence" });
});

test("the report and the pack of a run whose plugin had built-in names can be written", async (t) => {
  const folder = storedRun(t);
  const { code, stderr } = await faultlineInProcess("report", folder);
  assert.equal(code, 0, stderr);
  assert.match(readFileSync(join(folder, "report.html"), "utf8"), /cut-link-silence/);

  const packed = await faultlineInProcess("pack", folder, "--out", join(folder, "pack.yaml"));
  assert.equal(packed.code, 0, packed.stderr);
  assert.deepEqual(parse(readFileSync(join(folder, "pack.yaml"), "utf8")).apps, { count: 1 });
});

test("a built-in check does not stand in for the plugin's check of a stored run", async (t) => {
  const folder = storedRun(t);
  const plugin = renamedPlugin(folder);
  const verdict = readFileSync(join(folder, "verdict.json"), "utf8");
  const refused = await faultlineInProcess("check", folder, "--plugin", plugin);
  assert.equal(refused.code, 64);
  assert.match(
    refused.stderr,
    /its check admin was a plugin's.*rename it in the plugin, and check \S+history.jsonl.gz/s,
  );
  assert.equal(readFileSync(join(folder, "verdict.json"), "utf8"), verdict);

  const { stdout } = await faultlineInProcess("check", join(folder, "history.jsonl.gz"), "--plugin", plugin, "--json");
  assert.match(stdout, /"check": "my-admin"/);
});

/** Checks the stored run as if `clock` with these settings were its only fault, and the later puts had timed out. */
async function explainsErrors(t: TestContext, settings: object): Promise<boolean> {
  const folder = storedRun(t);
  const edit = (name: string, change: (content: Buffer) => string | Buffer): void =>
    writeFileSync(join(folder, name), change(readFileSync(join(folder, name))));
  edit("plan.json", (content) => {
    const plan = JSON.parse(String(content));
    const faults = [{ ...plan.faults[2], fault: { kind: "clock", ...settings } }];
    return JSON.stringify({ ...plan, faults, checks: ["converged"] });
  });
  edit("events.jsonl", (content) => String(content).replaceAll(/.*"(?:cut-link|restore)-silence".*\n/g, ""));
  edit("history.jsonl.gz", (content) => {
    const lines = String(gunzipSync(content)).trimEnd().split("\n");
    const outcome = { kind: "unknown", reason: "no answer by the deadline" };
    const records = lines.map((line) => JSON.parse(line));
    const failed = records.map((one) => (one.phase === "steady" && one.startNs > 1.45e9 ? { ...one, outcome } : one));
    return gzipSync(failed.map((one) => `${JSON.stringify(one)}\n`).join(""));
  });
  rmSync(join(folder, "verdict.json"));
  const { stdout } = await faultlineInProcess("check", folder, "--plugin", renamedPlugin(folder), "--json");
  return JSON.parse(stdout).outcome.notes.some(({ waived }) => waived?.by === "explained-by-fault");
}

test("the fault clock of a stored run's plugin explains errors, which a jump of the built-in clock does not", async (t) => {
  assert.equal(await explainsErrors(t, { member: "n1", jump: 1000 }), false);
  assert.equal(await explainsErrors(t, { member: "n1", skew: 1000 }), true);
  assert.equal(await explainsErrors(t, { rate: 1 }), true);
});

test("a fault's kind is told from the common keys even if its schema returns an instance of a class", () => {
  class Settings {
    readonly level = 1;
  }
  const kind = { name: "own", description: "A fault.", settings: z.object({}).transform(() => new Settings()) };
  const [written] = faultsSchema([kind]).parse([{ own: {}, phase: "steady" }]);
  assert.deepEqual(written?.fault, { kind: "own", level: 1 });
});
