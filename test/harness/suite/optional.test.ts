/** Optional entries, and how `suite release` shares its budget with them, in logical time. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";
import { loadSuite } from "../../../src/harness/suite/load.ts";
import { slowTest } from "../../support/effort.ts";
import { fakeSuiteRunner, type ScriptedResult, suiteOf, withOutages } from "./fake-runner.ts";

const MINUTE_MS = 60_000;
const RELEASE = await loadSuite("release", { registry: BUILT_IN, against: "etcd" });
/** A slow runner, on which the comparison needs its whole budget and any other plan 25 s more than its load. */
const SLOW_RUNNER: Readonly<Record<string, ScriptedResult>> = {
  promises: { exitCode: 2 },
  conformance: { tookMs: 1.5 * MINUTE_MS },
  "compare steady": { tookMs: 15 * MINUTE_MS },
  soak: { tookMs: 11 * MINUTE_MS },
  hunt: { tookMs: 7 * MINUTE_MS },
};

function loadMs(name: string): number {
  const { plan } = RELEASE.entries.find((entry) => entry.name === name) ?? assert.fail(name);
  return plan.phases.reduce((sum, { durationMs }) => sum + durationMs, 0);
}

/** The first run of the entry `unlucky` is grossly worse than that of the previous build. */
async function release(t: TestContext, budgetMs: number, results: typeof SLOW_RUNNER = {}, unlucky = "") {
  const fake = fakeSuiteRunner(t);
  fake.spendsBudget = true;
  const plans: string[] = [];
  const { outcome } = await fake.run({ ...RELEASE, budgetMs }, (run) => {
    const [plan] = run.split(" on ");
    const isUnlucky = plan === unlucky && !plans.includes(plan);
    plans.push(plan);
    const outages = withOutages({ election: isUnlucky ? 9 : 2.5 });
    return { tookMs: loadMs(plan) + 25_000, ...outages, ...SLOW_RUNNER[plan], ...results[plan] };
  });
  return { outcome, plans, afterComparison: plans.slice(plans.indexOf("compare steady") + 1), reports: fake.reports };
}

slowTest("on a slow runner, the release suite skips nothing even if its longest plan is measured again", async (t) => {
  const { outcome, plans, afterComparison } = await release(t, RELEASE.budgetMs, {}, "failover");
  assert.equal(plans.filter((plan) => plan === "failover").length, 4);
  assert.deepEqual(afterComparison, ["faults again", "soak", "hunt"]);
  assert.equal(outcome.status, "PASS");
  assert.equal(outcome.waived, undefined);
});

test("a smaller budget skips the soak and the hunt with warnings, and leaves the rest to the search", async (t) => {
  const { outcome, afterComparison, reports } = await release(t, 39 * MINUTE_MS);
  assert.deepEqual(afterComparison, ["faults again", "faults again"]);
  assert.equal(outcome.status, "PASS");
  assert.deepEqual(outcome.waived, [{ by: "optional-entry", count: 2 }]);
  assert.deepEqual(readSuiteHistory(reports).suiteRuns[0].outcome, outcome);
});

test("waiver optional-entry stops at a required entry, and at any result of an optional one", async (t) => {
  const tooShort = await release(t, 28 * MINUTE_MS);
  assert.deepEqual(
    tooShort.outcome.reasons.map(({ subject }) => subject),
    ["compare steady on ts"],
  );
  const violated = await release(t, RELEASE.budgetMs, { hunt: { exitCode: 2, broken: ["watch"] } });
  assert.equal(violated.outcome.status, "FAIL");
  const missed = ["member.run.memory-growth < 600MB/h"];
  const unconfirmed = await release(t, 55 * MINUTE_MS, { soak: { exitCode: 1, missed } });
  assert.equal(unconfirmed.outcome.status, "INCONCLUSIVE");
});

slowTest("a fault that the build cannot take skips an entry by name, but only with skipIfUnsupported", async (t) => {
  const load = (skip: boolean, more = {}) => {
    const text = `{ name: s, budget: 5m, mustFail: null, plans: [short, { plan: restore, skipIfUnsupported: ${skip} }] }`;
    return loadSuite("-", { registry: BUILT_IN, target: ["ts@git:."], ...more }, text);
  };
  const { outcome, runs } = await fakeSuiteRunner(t).run(await load(true), () => ({}));
  assert.deepEqual([outcome.status, ...runs.map((run) => run.outcome)], ["PASS", "passed", "skipped"]);
  assert.match(runs[1].headline, /^Skipped: fault restore-backup-leader: this target has no program that restores/);
  assert.equal((await load(true, { target: ["ts"] })).entries[1].whyUnfit, undefined);
  await assert.rejects(load(false, { refusesImpossible: true }), /has no program that restores/);

  const statusAfter = async (skip: boolean, missing?: string) => {
    const evidence = [{ subject: "run", kind: "environment", summary: "no tool", missing }];
    const script = (run: string) => (run.startsWith("restore") ? { exitCode: 69, evidence } : {});
    return (await fakeSuiteRunner(t).run(await load(skip, { target: ["etcd"] }), script)).outcome.status;
  };
  assert.equal(await statusAfter(true, "restore-program"), "PASS");
  assert.equal(await statusAfter(false, "restore-program"), "INCONCLUSIVE");
  assert.equal(await statusAfter(true), "INCONCLUSIVE");
});

test("an optional entry that a signal prevented is not waived", async (t) => {
  const { outcome } = await fakeSuiteRunner(t).run(RELEASE, (_run, _count, stop) => {
    stop("SIGINT");
    return {};
  });
  assert.ok(outcome.reasons.some(({ subject }) => subject === "soak on ts"));
});

test("a target with only optional entries is rejected", async () => {
  const text = "{ name: own, budget: 5m, plans: [steady, { plan: short, targets: [etcd], optional: true }] }";
  await assert.rejects(suiteOf(text), /every entry for etcd is optional/);
});
