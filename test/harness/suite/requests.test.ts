/** A suite passes only if it has judged everything that the user asked for. In logical time. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { loadSuite } from "../../../src/harness/suite/load.ts";
import { suiteWarnings } from "../../../src/harness/suite/start/warnings.ts";
import { fakeSuiteRunner } from "./fake-runner.ts";

const MINUTE_MS = 60_000;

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
