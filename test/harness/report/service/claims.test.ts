/** Whatever a result says about a fault is true of every member that it names, under any kind of fault, or any two. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { FAULT_KINDS } from "../../../../src/harness/faults/catalogue.ts";
import { periodTable } from "../../../../src/harness/report/run/periods.ts";
import { measuredSentences } from "../../../../src/harness/report/text/measured/sentences.ts";
import { runs, SEED } from "../../../support/effort.ts";
import { nightlyTest } from "../../../support/nightly.ts";
import { EFFECTS } from "./effects.ts";
import { assertTrueToHistory } from "./oracle.ts";
import { drawScenario, runOf } from "./random-run.ts";

const FIRST_SEED = SEED ?? Date.now() % 1e6;
const PAIRS = FAULT_KINDS.flatMap((first, i) => FAULT_KINDS.slice(i).map((second) => [first, second]));
/** Longer sentences are not quoted. The longest describe three groups that each serve four kinds of request. */
const SENTENCE_MAX = 600;

/** Returns the clauses of all cases. */
function check(cases: readonly (typeof FAULT_KINDS)[]) {
  return cases.flatMap((kinds, i) => {
    const scenario = drawScenario(kinds, FIRST_SEED * 10_000 + i);
    try {
      const run = runOf(scenario);
      const sentences = measuredSentences(run.samples, run.verdict);
      const texts = JSON.stringify([sentences, periodTable(run.samples, run.verdict).periods.map(({ rows }) => rows)]);
      assert.doesNotMatch(texts, /undefined|NaN|Infinity|null/);
      for (const text of sentences) assert.ok(text.length <= SENTENCE_MAX, text);
      return assertTrueToHistory(run, true);
    } catch (error) {
      throw new Error(`FAULTLINE_SEED=${FIRST_SEED}: ${JSON.stringify(scenario)}`, { cause: error });
    }
  });
}

test("the simulated cluster knows every kind of fault", () => {
  assert.deepEqual(Object.keys(EFFECTS).sort(), FAULT_KINDS.map(({ name }) => name).sort());
});

test("each claim holds under each kind of fault alone", () => {
  const count = runs(FAULT_KINDS.length);
  const clauses = check(Array.from({ length: count }, (_, i) => [FAULT_KINDS[i % FAULT_KINDS.length]]));
  assert.ok(clauses.filter(({ stopped }) => stopped.length > 0).length > count / 5);
});

test("each claim holds under two faults that overlap", () => {
  const prng = new Prng(FIRST_SEED);
  const count = runs(50);
  const clauses = check(Array.from({ length: count }, () => prng.pick(PAIRS)));
  assert.ok(clauses.filter(({ stopped }) => stopped.length > 0).length > count / 5);
  assert.ok(clauses.filter(({ served }) => served.some(({ errorShare }) => errorShare !== null)).length > count / 10);
});

test("each claim holds if a member crashes or is killed from outside, whether or not it returns", () => {
  const slow = { name: "slow", members: ["n3"], slowClients: ["n3"], delayMs: 20, from: 2, to: 8 };
  const changes = (["crashed", "killed"] as const).flatMap((exit) =>
    [6, Infinity].flatMap((to) => {
      const down = [exit === "crashed" ? "n1" : "n2"];
      const faults = [slow, { name: "exit", members: down, down, exit, from: 3, to, isUnrecorded: true } as const];
      const clauses = assertTrueToHistory(runOf({ faults, ratePerSecond: 40 }), true);
      return clauses.flatMap(({ members }) => members.flatMap(({ change }) => change ?? []));
    }),
  );
  assert.deepEqual(changes, ["crashed", "killed"]);
});

nightlyTest("each claim holds under every pair of kinds", () => {
  check(PAIRS);
});
