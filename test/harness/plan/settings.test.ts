/** `--set` and the grid of `--vary`: paths, errors, consent, and plans that were stored. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { addVaried, loadGrid, type Varied } from "../../../src/harness/plan/grid.ts";
import { planText } from "../../../src/harness/plan/plan.ts";
import { settingTexts } from "../../../src/harness/plan/settings.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { loadPlanText, type PlanFileOptions } from "../../../src/harness/run/plan-file.ts";

const PLAN = `name: mine
seed: 1
flags: { snapshot-count: 100 }
phases:
  - { name: v1.2, open: &rate { ratePerSecond: 100 }, duration: 5s, mix: { put: 1 }, via: leader }
  - { name: steady, open: *rate, duration: 10s, mix: { put: 1 } }
faults:
  - { partition: { isolate: leader }, phase: steady, at: 2s, duration: 1s }
  - { latency: { between: members, delay: 5ms }, phase: v1.2, name: wan }
`;

const load = async (set: readonly string[], more: PlanFileOptions = {}, text = PLAN) =>
  (await loadPlanText(text, "p.yaml", "plans", { ...more, set })).plan;

test("a setting gives the plan that the same edit of the file gives", async () => {
  for (const [setting, from, to] of [
    ["flags.election-timeout=500", "100 }", "100, election-timeout: 500 }"],
    ["flags.snapshot-count=null", "snapshot-count: 100", ""],
    ["members=5", "seed: 1", "seed: 1\nmembers: 5"],
    ["target=etcd@3.7.5", "seed: 1", "seed: 1\ntarget: etcd@3.7.5"],
    ["description=1.10", "seed: 1", "seed: 1\ndescription: '1.10'"],
    ["name=2024", "mine", "'2024'"],
    ["keys.count=1_000", "seed: 1", "seed: 1\nkeys: { count: 1000 }"],
    ["api.clients=null", "", ""],
    ["api={}", "seed: 1", "seed: 1\napi: {}"],
    ["phases.steady.open.ratePerSecond=7", "*rate", "{ ratePerSecond: 7 }"],
    ["phases.v1.2.duration=9s", "5s", "9s"],
    ["phases.0.via=follower", "via: leader", "via: follower"],
    ["faults.wan.latency.delay=20ms", "5ms", "20ms"],
    ["faults.partition-leader.duration=3s", "duration: 1s", "duration: 3s"],
    ["faults.partition-leader=null", /.*partition.*\n/, ""],
    ["thresholds=put.steady.p99 < 5ms", "seed: 1", "seed: 1\nthresholds: [put.steady.p99 < 5ms]"],
  ] as const) {
    const plan = await load([setting]);
    assert.deepEqual(plan, await load([], {}, PLAN.replace(from, to)), setting);
    assert.deepEqual(await load([], {}, planText(plan, BUILT_IN)), plan, setting);
  }
});

test("an error names the setting, or the line that no longer fits it", async () => {
  for (const [setting, message] of [
    ["members=9", "members=9: must be at most 7"],
    ["member=null", /^member=null: unknown setting; did you mean members\?/],
    ["key.count=1", /^key.count=1: key: unknown setting; did you mean keys\?/],
    ["phases.stedy.duration=1s", /: phases has no item "stedy" \(v1.2, steady\); did you mean steady\?$/],
    ["faults.2.at=1s", /: faults has no item "2" \(partition-leader, wan\)/],
    ["flags.data-dir=/", "flags.data-dir=/: faultline sets this flag itself"],
    ["flags.__proto__=1", /expected PATH=VALUE/],
    ["members", /expected PATH=VALUE/],
    ["members=", /expected a value/],
    ["phases.steady.duration=1s", /^p.yaml:8:\d+ faults.0.at: .*ended \(1000 ms\) \(with phases.steady.duration=1s\)$/],
  ] as const)
    await assert.rejects(load([setting]), { name: "PlanError", message }, setting);
  await assert.rejects(load(["target=etcd"], { target: "ts" }), /cannot set target/);
});

test("a setting needs the consent that its key needs in a plan", async () => {
  await assert.rejects(load(["env.LD_PRELOAD=x.so"]), /p.yaml with env.LD_PRELOAD sets LD_PRELOAD .* add --trust$/);
  await assert.rejects(load(["env={ PATH: /x }"]), /add --trust$/);
  await assert.rejects(load(["target=./store.yaml"]), /names the target file (\.\/)?store.yaml, .* --trust$/);
  await assert.rejects(load(["apps={ name: a, command: [x] }"]), /runs the commands of a .* add --trust$/);
  await assert.rejects(load(["plugins=[x.mjs]"], { trust: true }), /load a plugin with --plugin$/);
  assert.deepEqual((await load(["env.LD_PRELOAD=x.so"], { trust: true })).env, { LD_PRELOAD: "x.so" });
  assert.deepEqual((await load(["env.GOGC=50"])).env, { GOGC: 50 });
});

test("the checks and fault times of a run's plan.json follow the settings", async () => {
  const set = ["leases={ count: 2, ttl: 2s, keepAliveEvery: 1s }", "phases.v1.2.duration=9s"];
  const plan = await load(set, {}, JSON.stringify(await load([])));
  assert.deepEqual([plan.checks.includes("lease"), plan.faults[1]?.durationMs], [true, 9000]);
  assert.deepEqual(plan, await load(set));
});

test("a map of values keeps their types", async () => {
  const flags = { a: "010", b: "null", c: "x: y\n", d: true, e: 1.5, f: "" };
  const each = Object.fromEntries(Object.entries(flags).map(([name, value]) => [`flags.${name}`, value]));
  assert.deepEqual((await load(settingTexts({ flags }))).flags, flags);
  assert.deepEqual((await load(settingTexts({ flags: null, ...each }))).flags, flags);
});

test("--vary splits its values as a YAML list", () => {
  assert.deepEqual(addVaried({}, "members=5, 3,5"), { members: [5, 3] });
  assert.deepEqual(addVaried({}, "target=etcd@3.7.5,mutant:slower,'endpoints=a:1,b:2'"), {
    target: ["etcd@3.7.5", "mutant:slower", "'endpoints=a:1,b:2'"],
  });
  assert.deepEqual(addVaried({}, "flags={a: 1, b: 2},null"), { flags: ["{a: 1, b: 2}", "null"] });
  for (const text of ["members", "members=", "members=1,,2", "members=1],[2", "seed=1,2", "keys.count=1"])
    assert.equal(typeof addVaried({ "keys.count": [2] }, text), "string", text);
});

test("on a running cluster, only the load can be varied", async () => {
  const text = "name: mine\nphases: [{ name: a, open: { ratePerSecond: 9 }, duration: 5s, mix: { put: 1 } }]";
  const grid = (varied: Varied) =>
    loadGrid(varied, async (set) => [{ plan: await load(set, { target: "endpoints=127.0.0.1:1" }, text) }]);
  assert.equal((await grid({ "keys.count": [1, 2] })).length, 2);
  for (const varied of [
    { members: [1, 3] },
    { "flags.snapshot-count": [10, 20], "keys.count": [1, 2] },
    { "resources.cpus": [1, 2] },
    { logLevel: ["info", "debug"] },
    { peerTls: ["false", "true"] },
  ])
    await assert.rejects(grid(varied), /cannot differ on a cluster that is already running/, JSON.stringify(varied));
});

test("combinations that give the same plan are refused", async () => {
  const grid = (more: PlanFileOptions) =>
    loadGrid({ "phases.steady.open.ratePerSecond": [200, 400] }, async (set) => [
      { plan: await load(["phases.v1.2.open=null", "phases.0.closed.concurrency=1", ...set], more) },
    ]);
  assert.equal((await grid({})).length, 2);
  await assert.rejects(grid({ scale: { ratePerSecond: 50 } }), /=200 and .*=400 give the same plan/);
});
