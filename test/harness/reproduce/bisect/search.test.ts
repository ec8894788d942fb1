/** The search of `bisect`, on simulated runs. `.ci/nightly` measures its error rates with more seeds. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import type { Location } from "../../../../src/harness/reproduce/bisect/search.ts";
import { slowTest } from "../../../support/effort.ts";
import {
  atRate,
  CPU_LIMIT,
  emptyRecord,
  failing,
  INCONCLUSIVE,
  lineOf,
  measure,
  pair,
  SCENARIOS,
  type Scenario,
  simulate,
  UNBUILDABLE,
} from "./simulation.ts";

const idsOf = (result: unknown): readonly number[] => (result as Location).candidates.map(({ id }) => Number(id));

slowTest("at most 5 % of the answers are wrong or missing, and most name one commit", async () => {
  const scenarios = Object.entries(SCENARIOS);
  let errorRate = 0;
  for (const [name, scenario] of scenarios) {
    const { wrong, missing, exact } = await measure(scenario, 1);
    errorRate += (wrong + missing) / scenarios.length;
    if (scenario.runsMax === undefined) assert.ok(exact > 0.5, `${name}: ${exact}`);
  }
  assert.ok(errorRate <= 0.05, `${errorRate}`);
});

test("no commit is blamed if an end is not what the user said", async () => {
  const cases: readonly (readonly [string, Scenario])[] = [
    ["good-is-bad", { observe: (_commit, _change, prng) => failing(0.3, prng) }],
    ["good-is-bad", { observe: atRate(0.5), history: { isFix: true } }],
    ["bad-is-good", { observe: atRate(0) }],
    ["bad-is-good", { limit: CPU_LIMIT, observe: (_commit, _change, prng) => pair(1, 0.05, prng) }],
    ["bad-is-good", { limit: CPU_LIMIT, observe: (_commit, _change, prng) => pair(0.8, 0.05, prng) }],
    ["bad-untestable", { observe: () => INCONCLUSIVE }],
    ["bad-untestable", { limit: CPU_LIMIT, observe: () => INCONCLUSIVE }],
    ["good-untestable", { observe: (commit) => (commit === 0 ? INCONCLUSIVE : { kind: "failed" }) }],
    ["ends-undecided", { observe: atRate(0), runsMax: 10 }],
  ];
  for (const [kind, scenario] of cases)
    for (let seed = 0; seed < 10; seed++)
      assert.deepEqual((await simulate(scenario, 9, new Prng(seed))).result, { kind });
});

test("one stray failure of a good commit does not get it blamed", async () => {
  for (let seed = 0; seed < 5; seed++) {
    const record = emptyRecord();
    record.builds[8] = { title: "", observations: [{ kind: "failed" }] };
    const { result } = await simulate({ observe: atRate(0.5), runsMax: 300 }, 20, new Prng(seed), record);
    assert.deepEqual([result.kind, idsOf(result)], ["found", [20]]);
  }
});

test("skipped commits next to the change are candidates too, in either direction", async () => {
  for (const isFix of [false, true]) {
    const observe: Scenario["observe"] = (commit, change) =>
      [8, 9].includes(commit) ? UNBUILDABLE : { kind: commit >= change === isFix ? "clean" : "failed" };
    const { result } = await simulate({ observe, history: { isFix } }, 9, new Prng(1));
    assert.deepEqual([result.kind, idsOf(result)], ["skipped", [8, 9, 10]]);
  }
});

test("a long history takes few builds, even if 400 commits in its middle do not build", async () => {
  const observe: Scenario["observe"] = (commit, change, prng) =>
    commit >= 300 && commit < 700 ? UNBUILDABLE : atRate(1)(commit, change, prng);
  for (const change of [1, 900]) {
    const { result, builds } = await simulate({ observe, history: { line: lineOf(0, 1000) } }, change, new Prng(1));
    assert.deepEqual(idsOf(result), [change]);
    assert.ok(builds <= 30, `${builds} builds`);
  }
});

test("the merge is the answer if its branch forked from a commit that was bad too", async () => {
  const branchesOf = async () => [[...lineOf(100, 103), ...lineOf(9, 9)]];
  const { result } = await simulate({ observe: atRate(0.5), history: { branchesOf } }, 9, new Prng(1));
  assert.deepEqual([result.kind, idsOf(result)], ["found", [9]]);
});

test("a search that is stopped gives a range, and resumes as if it had not been", async () => {
  const observe = atRate(0.5);
  const whole = await simulate({ observe }, 20, new Prng(1));
  const record = emptyRecord();
  const prng = new Prng(1);
  const { result } = await simulate({ observe, runsMax: 15 }, 20, prng, record);
  assert.equal(result.kind, "unfinished");
  assert.ok(idsOf(result).includes(20) && idsOf(result).length < 32 && (result as Location).confidence >= 0.95);
  assert.deepEqual(await simulate({ observe }, 20, prng, record), { ...whole, runs: whole.runs - 15 });
});
