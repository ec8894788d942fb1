/** Validation, runs, suites and shrinking agree on which plans are impossible. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { validate } from "../../../../src/commands/validate.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { searchOptionsOf } from "../../../../src/harness/reproduce/shrink/shrink-run.ts";
import { kindOf } from "../../../../src/harness/run/launch/extra-targets.ts";
import { whyImpossible } from "../../../../src/harness/run/launch/possible.ts";
import { loadPlanFile, loadPlanText } from "../../../../src/harness/run/plan-file.ts";
import { planWarnings } from "../../../../src/harness/run/plan-warnings.ts";
import { runPlan } from "../../../../src/harness/run-plan.ts";
import { loadSuite } from "../../../../src/harness/suite/load.ts";
import { buildOf } from "../../cluster/programs.ts";
import { temporaryDirectory } from "../../cluster/support.ts";
import { FakeContext } from "../series/series-context.ts";

const PHASES = "phases: [{ name: p, open: { ratePerSecond: 1 }, duration: 5s, mix: { update: 1 } }]";
const DOCKER = "runtime: docker";
const PODS = "runtime: kubernetes";
const SHOPIFY = "proxy: toxiproxy";
const fault = (settings: string): string => `faults: [{ ${settings}, phase: p }]`;
const planText = (lines: readonly string[]): string => ["name: p", PHASES, ...lines].join("\n");
const load = (...lines: readonly string[]) => loadPlanText(planText(lines), "p", ".", {});
const POWER_LOSS = fault("power-loss: { member: all }");

/** A reason and the lines of a plan, which is possible without any one of them. */
type Refused = readonly [RegExp, ...string[]];

const UNSUPPORTED: readonly Refused[] = [
  [/clocks and lock sites need --runtime process/, DOCKER, fault("clock: { member: n1, rate: 2 }")],
  [/Docker volumes cannot lose power/, DOCKER, POWER_LOSS],
  [/a pod's volume cannot lose power/, PODS, POWER_LOSS],
  [/peerTls: run this plan with --runtime process/, DOCKER, "peerTls: true"],
  [/`clientTls` is not available in pods/, PODS, "clientTls: true"],
  [
    /`clientTls` cannot be combined with flags.client-cert-auth/,
    "clientTls: true",
    "flags: { client-cert-auth: true }",
  ],
  [/kine does not support `clients.tokens: jwt`: .* no `argumentsFor.jwt`/, "target: kine", "clients: { tokens: jwt }"],
  [/Shopify's Toxiproxy cannot/, SHOPIFY, fault("packet-loss: { between: members, percent: 2 }")],
  [/Shopify's Toxiproxy cannot/, SHOPIFY, fault("nemesis: { kinds: { kill: 0, packet-loss: 1 } }")],
  [/Shopify's image cannot/, DOCKER, SHOPIFY, fault("disk: { member: n1, is: full }")],
  [/Shopify's image cannot/, DOCKER, SHOPIFY, fault("disk: { member: n1, is: slow }")],
  [/in containers only etcd-ts/, DOCKER, "target: etcd", fault("disk: { member: n1, is: slow }")],
  [/can drop unsynced writes/, "target: etcd", fault("disk: { member: n1, is: lossy }")],
];
const UNAVAILABLE: readonly Refused[] = [
  [/role kine has no `image`/, DOCKER, "target: kine"],
  [/etcd is a program on this machine/, PODS, "target: etcd"],
  [/only the embedded proxy/, PODS, SHOPIFY],
];
const IMPOSSIBLE = [
  ...UNSUPPORTED.map((row) => ["usage", ...row] as const),
  ...UNAVAILABLE.map((row) => ["environment", ...row] as const),
];

for (const [kind, reason, ...lines] of IMPOSSIBLE)
  test(`refused everywhere: ${lines.join(", ")}`, async (t) => {
    const folder = temporaryDirectory(t);
    const file = join(folder, "plan.yaml");
    writeFileSync(file, planText(lines));
    const refusal = { message: reason, kind };
    await assert.rejects(validate(file, {}), refusal);

    const loaded = await loadPlanFile(file);
    const options = { ...new FakeContext(), ...loaded, reportsDir: folder, keep: false, command: () => "" };
    await assert.rejects(runPlan(options), refusal);
    assert.equal(searchOptionsOf(BUILT_IN).linesOf(loaded.plan), null);

    const suite = join(folder, "suite.yaml");
    const target = lines.find((line) => line.startsWith("target: "))?.split(" ")[1] ?? "ts";
    writeFileSync(suite, `{ name: s, budget: 1h, targets: [${target}], plans: [plan.yaml] }`);
    await assert.rejects(validate(suite, {}), reason);

    for (const index of lines.keys()) assert.equal(whyImpossible(await load(...lines.toSpliced(index, 1))), null);
  });

test("client TLS is refused on plain endpoints, and so is a jump of the clocks that check its certificates", async () => {
  const on = async (url: string) => whyImpossible(await load(`target: endpoints=${url}`, "clientTls: mutual"));
  assert.match(`${await on("http://127.0.0.1:1")}`, /`clientTls` cannot change a cluster that is already running/);
  assert.equal(await on("https://127.0.0.1:1"), null);
  const jump = fault("clock: { member: n1, jump: 1h }");
  await assert.rejects(load(jump, "clientTls: true"), /jump: would invalidate the certificates of `clientTls`/);
  await assert.rejects(load(jump, "clients: { tokens: jwt }"), /jump: would invalidate the tokens/);
  assert.equal(whyImpossible(await load(fault("clock: { member: n1, rate: 2 }"), "clientTls: true")), null);
});

test("applications in pods and limits on processes keep a plan from loading", async () => {
  await assert.rejects(load(PODS, "apps: [{ name: a }]"), /^PlanError: p: apps need a cluster/);
  await assert.rejects(load("resources: { cpus: 1 }"), /^PlanError: p: resources are container limits/);
});

test("a nemesis that does not list packet loss works with Shopify's proxy", async () => {
  assert.equal(whyImpossible(await load(SHOPIFY, fault("nemesis: {}"))), null);
});

test("a nemesis leaves out what its proxy cannot inject, and warns before and after the run", async () => {
  const run = async (proxy: string) => {
    const loaded = await load(`proxy: ${proxy}`, fault("nemesis: { kinds: { kill: 1, packet-loss: 1000000 } }"));
    assert.equal(whyImpossible(loaded), null);
    const warnings = [...planWarnings(loaded.plan, BUILT_IN)];
    const injected: string[] = [];
    const ended = new AbortController();
    const members = ["n1", "n2", "n3"].map((name) => ({ name }));
    const active = await kindOf("nemesis", BUILT_IN).inject(loaded.plan.faults[0].fault, {
      proxy,
      prng: new Prng(1),
      cluster: { members, spares: [], builds: { initial: buildOf("ts"), others: new Map() } },
      metric: ({ warning }) => warnings.push(warning),
      injectNested(nested) {
        injected.push(nested.fault.kind);
        ended.abort();
      },
    });
    await active.sustain(ended.signal);
    return { injected, warnings: warnings.map((text) => /leaves out ([\w-]+)/.exec(text)?.[1]) };
  };
  assert.deepEqual(await run("toxiproxy"), { injected: ["kill"], warnings: ["packet-loss", "packet-loss"] });
  assert.deepEqual(await run("auto"), { injected: ["packet-loss"], warnings: [] });
});

test("the limits of the host apply once the builds are found", async () => {
  const found = { initial: buildOf("ts"), others: new Map(), whyNoDiskFault: () => "no root" };
  assert.match(whyImpossible({ ...(await load(POWER_LOSS)), found }) ?? "", /power loss: no root$/);
});

test("a suite's upgrades are checked against its baseline, but only if it names one", async (t) => {
  const file = join(temporaryDirectory(t), "suite.yaml");
  const suite = "name: s\nbudget: 1h\ntargets: [etcd@3.7.5]\nupgrades: [upgrade]";
  writeFileSync(file, suite);
  await validate(file, {});
  writeFileSync(file, `${suite}\nagainst: etcd@3.5.9`);
  await assert.rejects(validate(file, {}), /one minor version at a time/);
  // The suite's other plans, or other shards, can still run.
  await loadSuite(file, { registry: BUILT_IN });
});
