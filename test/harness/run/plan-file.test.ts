/** Tests finding and loading plan files, and applying command-line overrides to them. */

import assert from "node:assert/strict";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { PlanError } from "../../../src/harness/plan/error.ts";
import type { PlanScale } from "../../../src/harness/plan/scale.ts";
import { loadPlanFile } from "../../../src/harness/run/plan-file.ts";
import { slowTest } from "../../support/effort.ts";
import { temporaryFolder } from "../../support/resources.ts";

const folder = temporaryFolder();
const load = async (...given: Parameters<typeof loadPlanFile>): Promise<Plan> => (await loadPlanFile(...given)).plan;
const NO_OVERRIDES = { target: null, seed: null };

test("built-in plans, including those for known bugs, are found by name, and options override them", async () => {
  assert.equal((await load("quickstart", { target: null, seed: 1 })).name, "quickstart");
  const bug = await load("bugs/etcd-15247", {
    target: { kind: "etcd", source: { kind: "version", version: "3.7.3" } },
    runtime: "docker",
    seed: 5,
  });
  assert.deepEqual([bug.name, bug.runtime, bug.seed, bug.checks], ["etcd-15247", "docker", 5, ["lease"]]);
  assert.deepEqual(bug.target, { kind: "etcd", source: { kind: "version", version: "3.7.3" } });
});

test("rate and duration scale the open-loop phases and their faults, and an invalid result is an error", async () => {
  const scaled = (scale: PlanScale, plan = "test/harness/plan/released-quickstart.yaml"): Promise<Plan> =>
    load(plan, { ...NO_OVERRIDES, scale });
  const { phases, faults } = await scaled({ ratePerSecond: 1000, durationMs: 13_000 });
  const loop = { kind: "open", ratePerSecond: 1000, arrivals: "poisson" };
  assert.deepEqual([phases[3]?.loop, phases[3]?.durationMs, phases[1]?.durationMs], [loop, 13_000, 2000]);
  assert.deepEqual([faults[0]?.atMs, faults[0]?.durationMs], [5500, 2500]);
  const latency = await scaled({ ratePerSecond: 700, durationMs: 10_001 }, "latency");
  const whole = latency.faults.map(({ phase, durationMs }) => [phase, durationMs]);
  assert.deepEqual(
    whole,
    latency.phases.slice(2).map(({ name, durationMs }) => [name, durationMs]),
  );
  assert.equal((await scaled({ members: 5 })).members, 5);
  await assert.rejects(
    scaled({ members: 1 }),
    /quickstart\.yaml, with overrides: members: the fault .* at least 3 members/,
  );
  const closed = join(folder, "closed.yaml");
  writeFileSync(
    closed,
    "name: c\nkeys: { prefix: c/, count: 1, valueBytes: 16 }\nclients: { connectionsPerMember: 1, deadline: 1s }\nphases: [{ name: a, closed: { concurrency: 1 }, duration: 1s, mix: { put: 1 } }]\nchecks: [linearizable]\n",
  );
  await assert.rejects(scaled({ ratePerSecond: 5 }, closed), /--rate and --duration apply to open-loop phases/);
});

slowTest("a plan name cannot escape the folder of built-in plans", async () => {
  for (const name of ["bugs/absent", "../package", "bugs/../quickstart", "/etc/passwd", ""])
    await assert.rejects(load(name, { target: null, seed: 1 }), PlanError, name);
});

test("a run folder, its plan.json and a gzipped copy all load as that run's plan", async () => {
  const run = join(folder, "copied run");
  cpSync("reports/example", run, { recursive: true });
  const plan = await load(run, NO_OVERRIDES);
  assert.deepEqual([plan.name, plan.seed, plan.members], ["short", 7, 3]);
  assert.deepEqual(await load(join(run, "plan.json"), NO_OVERRIDES), plan);
  const packed = join(folder, "plan");
  writeFileSync(packed, gzipSync(readFileSync(join(run, "plan.json"))));
  assert.deepEqual(await load(packed, NO_OVERRIDES), plan);
});

async function errorLines(argument: string): Promise<readonly string[]> {
  try {
    await load(argument, NO_OVERRIDES);
  } catch (error) {
    assert.ok(error instanceof PlanError, String(error));
    return error.message.split("\n");
  }
  return assert.fail(`${argument} was found`);
}

test("a mistyped plan name gets only its suggestion, and an unknown one the command that lists the plans", async () => {
  const mine = join(folder, "my-plan.yaml");
  writeFileSync(mine, "");
  for (const [typed, meant] of [
    ["quikstart", "quickstart"],
    ["quickstart.yaml", "quickstart"],
    ["workload/quickstrat.yaml", "quickstart"],
    ["etcd-15274", "bugs/etcd-15247"],
    [join(folder, "my_plan.yml"), mine],
  ] as const) {
    assert.deepEqual(await errorLines(typed), [`${typed}: no such plan; did you mean ${meant}?`]);
  }
  assert.match((await errorLines("zookeeper")).join("\n"), /^zookeeper: no such plan\n.*`faultline plans`.*$/);
  assert.equal((await errorLines(folder))[0], `${folder}: no such plan`);
});

test("a file that is not valid UTF-8 or is too large is rejected by name", async () => {
  const file = join(folder, "latin.yaml");
  writeFileSync(file, Buffer.from("name: x\nkeys: { prefix: schlüssel/ }\n", "latin1"));
  assert.match((await errorLines(file))[0] ?? "", /latin\.yaml: not UTF-8 text: save it as UTF-8/);
  writeFileSync(file, gzipSync(Buffer.alloc(10_000_000)));
  assert.deepEqual(await errorLines(file), [`${file}: more than 256 KiB`]);
});
