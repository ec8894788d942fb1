/** Optional entries, and how `suite release` shares its budget with them, in logical time. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";
import { loadSuite } from "../../../src/harness/suite/load.ts";
import { digestOf } from "../../../src/harness/suite/run/digest.ts";
import { expectedMs } from "../../../src/harness/suite/schedule.ts";
import { withBudget } from "../../../src/harness/suite/start/budget.ts";
import { budgetWarnings } from "../../../src/harness/suite/start/warnings.ts";
import { slowTest } from "../../support/effort.ts";
import { nightlyCases } from "../../support/nightly.ts";
import { fakeSuiteRunner, type ScriptedResult, suiteOf, withOutages } from "./fake-runner.ts";

const MINUTE_MS = 60_000;
const RELEASE = await loadSuite("release", { registry: BUILT_IN, against: "ts=last" });
/** What the budget has for the simulation. The minutes in the tests are those for all other entries. */
const SIMULATION_MS = 5 * MINUTE_MS;
const namesOf = (entries) => entries.map(({ name }) => name);
const CORE = namesOf(RELEASE.entries.filter(({ isCore }) => isCore));
const BUG_PLANS = namesOf(RELEASE.entries.filter(({ kind }) => kind === "bugs"));
/** A run's time beside its load, less the 15 s that the schedule estimates for that. */
const [USUAL_RUNNER_MS, SLOW_RUNNER_MS] = [-9000, 10_000];
/** The simulation uses up its share, and the faults of the others outlast their phases. The estimates know neither. */
const UNFORESEEN_MS = { simulation: 41_000, durability: 15_000, upgrade: 40_000 };

interface Circumstances {
  readonly runnerMs?: number;
  readonly results?: Readonly<Record<string, ScriptedResult>>;
  /** The entry whose first run is grossly worse than that of the previous build. */
  readonly unlucky?: string;
}

/** On every runner, the comparison needs its whole budget. */
async function release(t: TestContext, minutes: number, circumstances: Circumstances = {}) {
  const { runnerMs = SLOW_RUNNER_MS, results = {}, unlucky } = circumstances;
  const suite = withBudget(RELEASE, minutes * MINUTE_MS + SIMULATION_MS);
  const fake = fakeSuiteRunner(t);
  fake.spendsBudget = true;
  const plans: string[] = [];
  const { outcome, runs, tookMs } = await fake.run(suite, (run) => {
    const [plan] = run.split(" on ");
    const entry = suite.entries.find(({ name }) => name === plan);
    const isUnlucky = plan === unlucky && !plans.includes(plan);
    plans.push(plan);
    return {
      tookMs: expectedMs(entry, []) + runnerMs + (UNFORESEEN_MS[plan] ?? 0),
      exitCode: entry.part === "mustFail" ? 2 : 0,
      ...withOutages({ election: isUnlucky ? 9 : 2.5 }),
      ...results[plan],
    };
  });
  assert.deepEqual(readSuiteHistory(fake.reports).suiteRuns[0].outcome, outcome);
  const skipped = runs.filter((run) => run.outcome === "skipped").map(({ plan }) => plan);
  return { outcome, plans, skipped, tookMs, warnings: budgetWarnings(suite) };
}

slowTest("a slow runner that must measure the longest plan again skips only the hunt", async (t) => {
  const { outcome, plans, skipped, warnings } = await release(t, 60, { unlucky: "failover" });
  assert.equal(plans.filter((plan) => plan === "failover").length, 4);
  assert.deepEqual([outcome.status, skipped, warnings], ["PASS", ["hunt"], []]);
});

slowTest("on a usual runner, the hour has time for every entry and most bug plans", async (t) => {
  const { plans, skipped, tookMs } = await release(t, 60, { runnerMs: USUAL_RUNNER_MS });
  assert.deepEqual(skipped, []);
  assert.ok(plans.includes("compare costs"));
  const ran = BUG_PLANS.filter((name) => plans.includes(name));
  assert.ok(ran.length > BUG_PLANS.length / 2, `${ran.length} of ${BUG_PLANS.length}`);
  assert.ok(tookMs <= RELEASE.budgetMs);
});

for (const minutes of [30, 40, ...nightlyCases(20, 34, 45, 50, 55)])
  slowTest(`in ${minutes} minutes a good build passes, and the start names all that is left out`, async (t) => {
    for (const runnerMs of [USUAL_RUNNER_MS, SLOW_RUNNER_MS]) {
      const { outcome, plans, skipped, warnings } = await release(t, minutes, { runnerMs });
      assert.equal(outcome.status, "PASS");
      assert.deepEqual([...new Set(plans)].slice(1, CORE.length + 1), CORE);
      assert.equal(warnings.length, 1);
      const named = warnings[0].split("unless time remains: ")[1].split(", ");
      for (const name of skipped) assert.ok(named.includes(name), name);
      if (minutes >= 30) assert.ok(plans.includes("compare steady"));
    }
  });

test("40 minutes require the comparison, and leave out what the guide says", () => {
  const beyond = withBudget(RELEASE, 40 * MINUTE_MS + SIMULATION_MS).entries.filter(
    ({ isBeyondBudget }) => isBeyondBudget,
  );
  const plans = ["kubernetes", "api", "lease-churn", "bugs/etcd-15247", "restore"];
  assert.deepEqual(namesOf(beyond), [...plans, "soak", "compare costs", "hunt"]);
});

test("waiver optional-entry stops at a required entry, and at any result of an optional one", async (t) => {
  const reasonsOf = ({ outcome }) => outcome.reasons.map(({ subject }) => subject);
  const results = { conformance: { tookMs: 30 * MINUTE_MS } };
  assert.deepEqual(reasonsOf(await release(t, 60, { results })), ["compare steady on ts"]);
  assert.ok(reasonsOf(await release(t, 40, { results })).includes("compare steady on ts"));
  const tooShort = await release(t, 4 - SIMULATION_MS / MINUTE_MS);
  assert.ok(reasonsOf(tooShort).includes("failover on ts"));
  assert.match(tooShort.warnings[0], /^the suite cannot pass/);
  const violated = await release(t, 60, {
    runnerMs: USUAL_RUNNER_MS,
    results: { hunt: { exitCode: 2, broken: ["watch"] } },
  });
  assert.equal(violated.outcome.status, "FAIL");
  const missed = ["member.run.memory-growth < 600MB/h"];
  const unconfirmed = await release(t, 55, { results: { soak: { exitCode: 1, missed } } });
  assert.equal(unconfirmed.outcome.status, "INCONCLUSIVE");
});

test("without a core, a smaller budget leaves every entry required, and the start warns of it", () => {
  const entries = RELEASE.entries.map(({ isCore: _, mayOverrun: _mayOverrun, ...entry }) => entry);
  const suite = withBudget({ ...RELEASE, entries }, 28 * MINUTE_MS);
  assert.deepEqual(suite.entries, entries);
  assert.match(budgetWarnings(suite).join("\n"), /^the suite (cannot|is unlikely to) pass, .* compare steady on ts.*$/);
});

test("shards with different budgets still belong together", () => {
  assert.equal(digestOf(withBudget(RELEASE, 28 * MINUTE_MS)), digestOf(RELEASE));
});

test("a core names required entries, and one for each target", async () => {
  const withCore = (name: string) =>
    suiteOf(`{ name: own, budget: 5m, core: [${name}], plans: [steady, { plan: short, targets: [etcd] }] }`);
  await assert.rejects(withCore("stedy"), /core\.0: .* did you mean steady/);
  await assert.rejects(withCore("steady"), /core: has no entry for etcd/);
});

test("a fault that the build cannot take skips an entry by name, but only with skipIfUnsupported", async (t) => {
  const withoutTool = (kind) => ({
    ...kind,
    describe: (one) => ({ ...kind.describe(one), findRestoreTool: undefined }),
  });
  const registry = {
    ...BUILT_IN,
    targets: BUILT_IN.targets.map((kind) => (kind.name === "ts" ? withoutTool(kind) : kind)),
  };
  const load = (skip: boolean, more = {}) => {
    const text = `{ name: s, budget: 5m, mustFail: null, plans: [short, { plan: restore, skipIfUnsupported: ${skip} }] }`;
    return loadSuite("-", { registry, target: ["ts@git:."], ...more }, text);
  };
  const { outcome, runs } = await fakeSuiteRunner(t).run(await load(true), () => ({}));
  assert.deepEqual([outcome.status, ...runs.map((run) => run.outcome)], ["PASS", "passed", "skipped"]);
  assert.match(runs[1].headline, /^Skipped: fault restore-backup-leader: this target has no program that restores/);
  assert.equal((await load(true, { registry: BUILT_IN })).entries[1].whyUnfit, undefined);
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
