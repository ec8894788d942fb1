/** Tests `faultline validate`: what it accepts and lists. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { type Validated, validate } from "../../src/commands/validate.ts";
import { shippedPlans, shippedSuites } from "../../src/harness/plan/shipped.ts";
import { FAULTLINE, faultline, Workspace } from "../support/faultline.ts";
import { PLAN, SUITE } from "./validate-files.ts";

const place = new Workspace();
after(() => place.remove());

function file(name: string, text: string): string {
  writeFileSync(join(place.folder, name), text);
  return join(place.folder, name);
}

test("a plan is listed with its checks, thresholds and metrics, and a missing target is only a warning", async () => {
  const { code, stdout, stderr } = await faultline(
    "validate",
    file("mine.yaml", PLAN),
    "--target",
    "etcd=/no/such/etcd",
  );
  assert.deepEqual([code, stderr], [0, ""]);
  assert.match(
    stdout,
    /\n\n {2}checks +linearizable\n {2}thresholds +put\.steady\.p99 < 50ms\n {2}intervals +steady, cut, after-cut, /,
  );
  assert.match(
    stdout,
    /^.*\bmine\b.*\n\nwarning: .*\/no\/such\/etcd.*\n\nwarning: put\.steady\.p99 .*\b300\b.*\n\n {2}checks/,
  );
  assert.match(stdout, /^ +put\.INTERVAL\.\{throughput,errors,p50,.*max,outage\}$/m);
});

test("a suite from standard input is listed with its plans, as JSON", async () => {
  const input = SUITE.replace("mine.yaml", file("mine.yaml", PLAN));
  const stdout = execFileSync(process.execPath, [FAULTLINE, "validate", "-", "--json"], { input, encoding: "utf8" });
  const { kind, plans } = JSON.parse(stdout) as Validated;
  assert.deepEqual([kind, plans.length], ["suite", 2]);
  assert.deepEqual(plans[0]?.metrics.find(({ name }) => name === "put.cut.errors")?.unit, "share");
  assert.ok(plans[1]?.metrics.some(({ name }) => name === "request.steady.capacity"));
});

test("an invalid plan gives exit code 64, with a line for each misspelt key", async () => {
  const { code, stdout, stderr } = await faultline("validate", file("bad.yaml", `${PLAN}membrs: 3\nsead: 7\n`));
  assert.deepEqual([code, stdout], [64, ""]);
  assert.match(stderr, /^\S+:10:1 membrs: .* members\b.*\n\S+:11:1 sead: .* seed\b.*\n$/);
});

test("an unknown flag in one of a suite's plans is refused under the name of that plan", async () => {
  const suite = (flag: string): string =>
    file(
      "flags.yaml",
      `name: flags
budget: 1h
plans:
  - { plan: quickstart, set: { flags.snapshot-count: 9 } }
  - { plan: locks, set: { flags.${flag}: 9 } }
`,
    );
  assert.equal((await validate(suite("snapshot-count"), {})).plans.length, 2);
  await assert.rejects(validate(suite("snapshot-cuont"), {}), {
    message: /^locks: flags: .*--snapshot-cuont.*--snapshot-count/,
  });
});

test("every built-in plan and suite is valid", async () => {
  for (const { name } of shippedPlans())
    assert.equal((await validate(name, { trust: name.startsWith("apps/") })).kind, "plan", name);
  for (const { name } of shippedSuites()) assert.equal((await validate(name, {})).kind, "suite", name);
});
