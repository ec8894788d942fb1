/** A suite passes only if it has judged everything that the user asked for. In logical time. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { shippedFile } from "../../../src/harness/plan/shipped.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";
import { loadSuite } from "../../../src/harness/suite/load.ts";
import { mergeShards } from "../../../src/harness/suite/result/merge.ts";
import { suiteWarnings } from "../../../src/harness/suite/start/warnings.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { fakeSuiteRunner } from "./fake-runner.ts";

const MINUTE_MS = 60_000;
const FOLDER = temporaryFolder();

function suiteOf(keys: string, options: object = {}) {
  return loadSuite("-", { registry: BUILT_IN, ...options }, `{ name: own, budget: 10m, mustFail: null, ${keys} }`);
}

test("--against runs a gate's comparison beyond the budget, unless --budget is smaller", async (t) => {
  const outcomeOf = async (t: TestContext, options: object, keys = "") => {
    const costs = "{ plan: costs, budget: 10m, skipWithoutAgainst: true, optional: true }";
    const suite = await suiteOf(`${keys} plans: [short], compare: [${costs}]`, options);
    const fake = fakeSuiteRunner(t);
    fake.spendsBudget = true;
    const { runs, exitCode } = await fake.run(suite, () => ({ tookMs: 11 * MINUTE_MS }));
    return [runs[1].outcome, exitCode];
  };
  assert.deepEqual(await outcomeOf(t, { against: "ts" }), ["passed", 0]);
  assert.deepEqual(await outcomeOf(t, { against: "ts", budget: 9 * MINUTE_MS }), ["skipped", 0]);
  assert.deepEqual(await outcomeOf(t, {}, "against: ts,"), ["skipped", 0]);
});

test("a comparison says at the start which duration it uses", async () => {
  const suite = await suiteOf(
    "against: ts, compare: [{ plan: steady, budget: 9m, set: { phases.steady.duration: 5m } }]",
  );
  const said = /^compare steady: each run measures the phase "steady" for 20 s, and not for the plan's 300 s$/m;
  assert.match(suiteWarnings(suite).join("\n"), said);
});

test("regressions fail a suite that lists metrics, unless it says otherwise", async () => {
  for (const [keys, fails] of [
    ["plans: [short], metrics: [put.run.p50]", true],
    ["plans: [{ plan: short, metrics: [put.run.p50] }]", true],
    ["plans: [short], metrics: [put.run.p50], regressions: warn", false],
    ["plans: [short]", false],
  ] as const)
    assert.equal((await suiteOf(keys)).failsOnRegression, fails, keys);
});

test("a suite starts again if its finished runs cannot show that the build is the same", async (t) => {
  const build = { version: "3.7.5", commit: null, dirty: false };
  for (const [keys, target, first, runs] of [
    ["plans: [steady, { plan: steady, name: again }]", "ts", { build }, 2],
    ["plans: [steady, { plan: steady, name: again }]", "endpoints=127.0.0.1:1", { build }, 3],
    ["conformance: true, plans: [short]", "ts", {}, 3],
  ] as const) {
    const suite = await suiteOf(keys, { target: [target] });
    const fake = fakeSuiteRunner(t);
    await fake.run(suite, (_run, _count, stop) => {
      stop("SIGINT");
      return first;
    });
    await fake.run(suite, () => ({ build }));
    assert.equal(fake.ran.length, runs, `${keys} on ${target}`);
  }
});

/** Writes a plan of the user's own, with these further keys. */
function ownPlan(name: string, keys: string): string {
  const file = join(FOLDER, `${name}.yaml`);
  const phase = "{ name: steady, open: { ratePerSecond: 30 }, duration: 30s, mix: { put: 1, get-linearizable: 1 } }";
  writeFileSync(file, `{ name: ${name}, phases: [${phase}], ${keys} }`);
  return file;
}

const p50Of = (what: string) => ({ name: `${what}.run.p50`, value: 1e6, unit: "ns", better: "lower" });

/** The status of a suite on kine whose runs all pass, and its first reason. */
async function onKine(t: TestContext, keys: string, options: object = {}): Promise<string> {
  const suite = await suiteOf(keys, { target: ["kine"], ...options });
  const { outcome } = await fakeSuiteRunner(t).run(suite, () => ({ figures: [p50Of("update")] }));
  return `${outcome.status} ${outcome.reasons[0]?.summary ?? ""}`.trim();
}

test("the user's thresholds and metrics move with their operation", async (t) => {
  const plan = ownPlan("moved", "thresholds: [put.run.max < 5us]");
  const keys = `plans: [{ plan: ${plan}, thresholds: [put.run.p90 < 1s] }], thresholds: [put.run.p50 < 1s], metrics: [put.run.p50]`;
  const [entry] = (await suiteOf(keys, { target: ["kine"] })).entries;
  assert.deepEqual(
    [entry.plan.thresholds, entry.thresholds, entry.metrics],
    [["update.run.max < 5us"], ["update.run.p90 < 1s", "update.run.p50 < 1s"], ["update.run.p50"]],
  );
  assert.equal(await onKine(t, keys), "PASS");
});

test("an entry that loses what the user wrote is inconclusive, and the start says so", async (t) => {
  const terms = "cluster.run.elections < 1";
  const leases = "leases: { count: 2, ttl: 9s, keepAliveEvery: 1s }";
  const faults =
    "members: 3, faults: [{ pause: { member: n1 }, at: 1s, duration: 1s }, { name: cut, partition: { isolate: n2 }, at: 9s, duration: 5s }]";
  const faulty = ownPlan("faulty", `${faults}, thresholds: [get-linearizable.cut.max < 9s]`);
  for (const [entry, lost] of [
    [ownPlan("limited", `thresholds: [${terms}]`), `the threshold ${terms}`],
    [`{ plan: steady, thresholds: [${terms}] }`, `the threshold ${terms}`],
    ["{ plan: steady, metrics: [cluster.run.elections] }", "the metric cluster.run.elections"],
    [`{ plan: faults, set: { ${leases} } }`, "the workload leases"],
    [faulty, "the fault cut"],
  ]) {
    assert.match(await onKine(t, `plans: [${entry}]`), new RegExp(`^INCONCLUSIVE .*Not fully tested: .*${lost}`));
    const warnings = suiteWarnings(await suiteOf(`plans: [${entry}]`, { target: ["kine"] }));
    assert.match(warnings.at(-1), /cannot pass on kine, because fitting left out/);
  }
  assert.equal(await onKine(t, "plans: [faults]"), "PASS");
  assert.equal(await onKine(t, `fitSettings: true, plans: [{ plan: faults, set: { ${leases} } }]`), "PASS");
  assert.equal(await onKine(t, `plans: [{ plan: ${faulty}, skipIfUnsupported: true }]`), "PASS");
});

test("waiver unfit-entry stops at an entry that the user has listed, unless a key allows the skip", async (t) => {
  assert.match(await onKine(t, "plans: [steady, locks]"), /^INCONCLUSIVE locks on kine: Skipped/);
  assert.match(await onKine(t, "plans: [steady, partial-partition]"), /^INCONCLUSIVE partial-partition on kine/);
  assert.equal(await onKine(t, "plans: [steady, { plan: partial-partition, skipIfUnsupported: true }]"), "PASS");
});

test("a threshold or a metric for the whole suite needs one entry that decides it", async (t) => {
  const keys = "plans: [steady], thresholds: [cluster.run.elections < 1]";
  assert.match(await onKine(t, keys), /^INCONCLUSIVE No entry has decided the threshold cluster.run.elections < 1/);
  assert.equal(await onKine(t, keys, { target: ["kine", "ts"] }), "PASS");
  const skipped =
    "plans: [steady, { plan: short, duration: 11m, optional: true }], thresholds: [request.run.recovery < 9s]";
  assert.match(await onKine(t, skipped, { target: ["ts"] }), /^INCONCLUSIVE .*every entry that has it was skipped/);
  for (const unmeasured of [
    "plans: [steady], metrics: [put.run.p99]",
    "plans: [{ plan: steady, metrics: [put.run.p99] }]",
  ]) {
    assert.match(await onKine(t, unmeasured), /^INCONCLUSIVE .* was not measured/);
    assert.equal(await onKine(t, `${unmeasured}, regressions: warn`), "PASS");
  }
});

test("any shard may decide a threshold for the whole suite, and the merge requires that one has", async (t) => {
  const merged = async (searched: string): Promise<readonly string[]> => {
    const suite = await suiteOf(`plans: [steady], search: [${searched}], thresholds: [request.run.recovery < 9s]`);
    const shards = [];
    for (const index of [1, 2]) {
      const fake = fakeSuiteRunner(t);
      fake.spendsBudget = true;
      await fake.run(suite, () => ({ tookMs: 11 * MINUTE_MS }), { shard: { index, of: 2 } });
      shards.push({ folder: `s${index}`, suiteRun: readSuiteHistory(fake.reports).suiteRuns[0], unfinished: null });
    }
    const { outcome } = mergeShards(shards, { name: "all", now: new Date(0), maxAgeMs: Infinity, history: [] });
    return outcome.reasons.map(({ subject }) => subject);
  };
  assert.deepEqual(await merged("short"), []);
  assert.deepEqual(await merged("{ plan: short, duration: 11m, optional: true }"), [
    "threshold request.run.recovery < 9s",
  ]);
});

test("the differential test is not dropped for want of a previous build", async () => {
  const keys = "conformance: { differential: true }";
  await assert.rejects(suiteOf(keys), /conformance.differential: requires the previous build/);
});

test("the start names the thresholds that a comparison or a hunt leaves out", async () => {
  const plan = ownPlan("borrowed", "thresholds: [put.run.max < 5us]");
  const suite = await suiteOf(
    `against: ts, compare: [{ plan: ${plan}, budget: 8m }], hunts: [{ plan: ${plan}, budget: 1m }]`,
  );
  assert.equal(suiteWarnings(suite).filter((text) => text.includes("leaves out the thresholds put.run.max")).length, 2);
});

test("a shipped suite may go without what a store lacks, also if it is named by its path", async () => {
  const suite = await loadSuite(shippedFile("pull-request"), { registry: BUILT_IN, target: ["kine"] });
  const warnings = suiteWarnings(suite).join("\n");
  assert.match(warnings, /^operations: skipped on kine/m);
  assert.doesNotMatch(warnings, /cannot pass/);
});
