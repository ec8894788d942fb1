/** Tests `faultline validate`: what it accepts and lists, and the suggestion that each kind of typo gets. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { type Validated, validate } from "../../src/commands/validate.ts";
import { shippedPlans, shippedSuites } from "../../src/harness/plan/shipped.ts";
import { FAULTLINE, faultline, Workspace } from "../support/faultline.ts";

const place = new Workspace();
after(() => place.remove());

function file(name: string, text: string): string {
  writeFileSync(join(place.folder, name), text);
  return join(place.folder, name);
}

const PLAN = `name: mine
runtime: process
keys: { distribution: zipfian }
phases:
  - { name: steady, open: { ratePerSecond: 100 }, duration: 9s, mix: { put: 1 } }
faults:
  - { partition: { isolate: leader }, phase: steady, at: 3s, duration: 3s, name: cut }
checks: [linearizable]
thresholds: [put.steady.p99 < 50ms]
`;
const SUITE = `name: night
budget: 1h
plans: [{ plan: mine.yaml, duration: 18s }]
compare: [{ plan: steady, limits: [put.steady.p99 +10%] }]
keep: { suiteRuns: 3 }
`;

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
    /^The plan mine is valid, with 2 warnings\.\n\nwarning: the target is missing: .*\n\nwarning: put\.steady\.p99 .* gets about 300: .*\n\n {2}checks/,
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
  assert.match(stderr, /^\S+:10:1 membrs: .* did you mean members\?\n\S+:11:1 sead: .* did you mean seed\?\n$/);
});

test("misspelt keys, values and metrics get a suggestion, at any depth of a plan or a suite", async () => {
  file("mine.yaml", PLAN);
  const typos: readonly (readonly [text: string, right: string, wrong: string, meant?: string])[] = [
    [PLAN, "phases", "phase"],
    [PLAN, "distribution", "distrbution"],
    [PLAN, "zipfian", "zipf"],
    [PLAN, "process", "proces"],
    [PLAN, "ratePerSecond", "rate"],
    [PLAN, "ratePerSecond", "rate_per_second"],
    [PLAN, "put:", "putt:", "put"],
    [PLAN, "partition", "partiton"],
    [PLAN, "isolate", "isolated"],
    [PLAN, "leader", "leeder"],
    [PLAN, "phase: steady", "phase: stedy", "steady"],
    [PLAN, "linearizable", "linearisable"],
    [PLAN, "put.steady.p99", "put.stedy.p99"],
    [`${PLAN}target: etcd\n`, "target: etcd", "target: etdc", "etcd"],
    [`${PLAN}flags: { snapshot-count: 9 }\n`, "snapshot-count", "snapshot-cuont", "--snapshot-count"],
    [SUITE, "budget", "budjet"],
    [SUITE, "duration", "duraton"],
    [SUITE, "limits", "limit"],
    [SUITE, "suiteRuns", "suiteRun"],
    [SUITE, "put.steady.p99", "put.stedy.p99"],
    [SUITE, "plan: steady", "plan: stedy", "steady"],
  ];
  for (const [text, right, wrong, meant = right] of typos)
    await assert.rejects(validate(file("typo.yaml", text.replace(right, wrong)), {}), ({ message }: Error) => {
      assert.ok(message.includes(`did you mean ${meant}?`), `${wrong}: ${message}`);
      return true;
    });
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
  await assert.rejects(validate(suite("snapshot-cuont"), {}), { message: /^locks: flags: .*--snapshot-cuont/ });
});

test("a suite fails with the error of its plan, and a threshold file is checked against its plan", async () => {
  file("mine.yaml", PLAN.replace("checks", "cheks"));
  await assert.rejects(
    validate(file("night.yaml", SUITE), {}),
    /plans\.0: \S+mine\.yaml:8:1 cheks: .*did you mean checks\?/,
  );
  const against = (text: string): Promise<Validated> => validate("steady", { thresholds: file("limits.yaml", text) });
  assert.deepEqual((await against("- put.run.errors < 1%")).plans[0]?.thresholds, ["put.run.errors < 1%"]);
  await assert.rejects(against("- put.run.erors < 1%"), /did you mean put\.run\.errors\?/);
  await assert.rejects(
    against("treshold: [put.run.errors < 1%]"),
    /treshold: unknown setting; did you mean thresholds\?/,
  );
  await assert.rejects(validate(file("limits.yaml", "- put.run.errors < 1%"), {}), /thresholds need their plan/);
});

test("a plan that the target cannot run is rejected, as by run", async () => {
  await assert.rejects(
    validate("safety", { target: "endpoints=127.0.0.1:1" }),
    /cannot run against external endpoints/,
  );
});

test("every built-in plan and suite is valid", async () => {
  for (const { name } of shippedPlans())
    assert.equal((await validate(name, { trust: name.startsWith("apps/") })).kind, "plan", name);
  for (const { name } of shippedSuites()) assert.equal((await validate(name, {})).kind, "suite", name);
});
