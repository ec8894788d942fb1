/** The suite's entry that runs the simulator: its targets, its seeds, and what does not apply to it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { suiteListing } from "../../../../src/commands/suite/list.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { withOnly } from "../../../../src/harness/suite/file/partial.ts";
import { SIMULATION } from "../../../../src/harness/suite/kinds/simulation.ts";
import { loadSuite } from "../../../../src/harness/suite/load.ts";
import { mergeShards } from "../../../../src/harness/suite/result/merge.ts";
import { digestOf } from "../../../../src/harness/suite/run/digest.ts";
import { argumentsOf } from "../../../../src/harness/suite/run/run-arguments.ts";
import { suiteWarnings } from "../../../../src/harness/suite/start/warnings.ts";
import { fakeSuiteRunner } from "../fake-runner.ts";

const FAILED = {
  exitCode: 2,
  evidence: [{ subject: "seeds", kind: "violation", summary: "seed 17 failed" }],
  shrinkCommand: "faultline sim --seed 17 --shrink",
};

function load(keys: string, options = {}) {
  return loadSuite("-", { registry: BUILT_IN, ...options }, `{ name: s, budget: 20m, mustFail: null, ${keys} }`);
}

test("only the builds of etcd-ts on this machine get the entry, and the others get no warning", async () => {
  const simulated = ["ts", "ts=next", "ts@git:.#main"];
  const others = ["etcd", "ts@image:etcd-ts:1", "mutant:read-locally"];
  const keys = "simulation: { seeds: 300 }, core: [simulation, short], plans: [short]";
  const { entries } = await load(keys, { target: [...simulated, ...others], runtime: "docker" });
  assert.deepEqual(
    entries.filter(({ part }) => part === "simulation").map(({ target }) => target),
    simulated,
  );
  const [suite, without] = await Promise.all(
    [keys, "core: [short], plans: [short]"].map((text) => load(text, { target: ["etcd"] })),
  );
  assert.deepEqual(suiteListing(suite, suiteWarnings(suite)), suiteListing(without, []));
  assert.throws(() => withOnly(suite, ["simulation"]), /needs a target with a simulator/);
});

test("a suite cannot pass without testing a target that has no simulator", async () => {
  await assert.rejects(load("simulation: { seeds: 1 }, targets: [ts, etcd]"), /simulation: leaves no entry for etcd/);
  await assert.rejects(load("simulation: { seeds: 0 }"), /simulation\.seeds/);
});

test("fixed seeds start at 1, and the fresh seeds of two suite runs lie apart", async () => {
  const argumentsIn = async (settings: string, seed: number) => {
    const suite = await load(`simulation: ${settings}`);
    return argumentsOf({ entry: suite.entries[0], target: "ts" }, suite, seed).join(" ");
  };
  const expected = (base: number) => `sim --target ts --seeds 300 --base ${base} --shard 1/1 --fail-fast`;
  assert.equal(await argumentsIn("{ seeds: 300 }", 7), expected(1));
  assert.equal(await argumentsIn("{ seeds: 300, fresh: true }", 0), expected(1000));
  assert.equal(await argumentsIn("{ seeds: 300, fresh: true }", 1), expected(2000));
  assert.equal(await argumentsIn("{ seeds: 300, fresh: true }", 2 ** 53 - 1), expected(199_254_740_992_000));
});

test("a failure says how many seeds failed, and a choice of entries is not counted as one more", async (t) => {
  const suite = withOnly(await load("simulation: { seeds: 30 }, plans: [short]"), ["simulation"]);
  const failures = [17, 18].map((seed) => ({ repeat: `faultline sim --seed ${seed}` }));
  const headlineAfter = (seeds: number) => {
    const report = { base: 1, seeds, plannedSeeds: 30, failures, outcome: { status: "FAIL" } };
    return SIMULATION.read(report, FAILED, { entry: suite.entries[0] }).headline;
  };
  assert.equal(headlineAfter(30), "2 of 30 seeds failed: seed 17 failed");
  assert.equal(headlineAfter(20), "2 of 20 seeds failed before the simulation stopped: seed 17 failed");
  const { headline, outcome } = await fakeSuiteRunner(t).run(suite, () => FAILED);
  assert.equal(outcome.reasons.at(-1).cause, "partial-suite");
  assert.equal(headline, "simulation on ts: seed 17 failed; 0 of 1 passed, 1 failed");
});

test("other seeds make another suite, which is neither resumed nor merged with the first", async () => {
  const suites = ["{ seeds: 1 }", "{ seeds: 2 }", "{ seeds: 1, fresh: true }"].map((one) => load(`simulation: ${one}`));
  assert.equal(new Set((await Promise.all(suites)).map(digestOf)).size, 3);
});

test("`known` cannot list a failure of the simulation, and none is proposed", async (t) => {
  const known = "known: [{ target: ts, plan: simulation, check: linearizable }]";
  await assert.rejects(load(`simulation: { seeds: 1 }, ${known}`), /known\.0\.plan: .* cannot be known/);
  const { runs } = await fakeSuiteRunner(t).run(await load("simulation: { seeds: 1 }"), () => FAILED);
  assert.deepEqual([runs[0].outcome, runs[0].acceptedBy], ["failed", undefined]);
});

test("a failure and its command survive an interrupt, and the entry does not run again", async (t) => {
  const suite = await load("simulation: { seeds: 1 }, plans: [short]");
  const fake = fakeSuiteRunner(t);
  await fake.run(suite, (run, _count, stop) => {
    if (run.startsWith("simulation")) return FAILED;
    stop("SIGINT");
    return { exitCode: 130 };
  });
  fake.startMs -= 23 * 3_600_000;
  await fake.run(suite, () => ({}));
  assert.equal(fake.ran.filter((run) => run.startsWith("simulation")).length, 1);
  const [{ runs, outcome }] = readSuiteHistory(fake.reports).suiteRuns;
  assert.deepEqual([outcome.exitCode, runs[0].shrinkCommand], [2, FAILED.shrinkCommand]);
});

test("only the first shard simulates, and the merge keeps its failure", async (t) => {
  const suite = await load("simulation: { seeds: 1 }, search: [short]");
  const shards = [];
  for (const index of [1, 2]) {
    const fake = fakeSuiteRunner(t);
    fake.spendsBudget = true;
    const script = (run: string) => (run.startsWith("simulation") ? FAILED : { tookMs: 15 * 60_000 });
    const suiteRun = await fake.run(suite, script, { shard: { index, of: 2 } });
    shards.push({ folder: `${index}`, suiteRun, unfinished: null });
  }
  const now = new Date(shards[0].suiteRun.startedAt);
  const { runs, exitCode } = mergeShards(shards, { name: "merged", now, maxAgeMs: 1000, history: [] });
  const commands = runs.filter(({ part }) => part === "simulation").map(({ shrinkCommand }) => shrinkCommand);
  assert.deepEqual([exitCode, commands], [2, [FAILED.shrinkCommand]]);
});
