import assert from "node:assert/strict";
import { test } from "node:test";
import { decideOutcome } from "../../../../src/harness/model/outcome.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { type Hunted, hunt } from "../../../../src/harness/series/hunt/hunt.ts";
import { outcomeOfHunt } from "../../../../src/harness/series/hunt/outcome.ts";
import { Series } from "../../../../src/harness/series/series.ts";
import { odditiesOf } from "../../../../src/harness/series/trials/failure.ts";
import type { Catch } from "../../../../src/harness/series/trials/trial.ts";
import { FakeContext } from "../context.ts";

const plan = parsePlan(
  "{ name: p, phases: [{ name: p, closed: { concurrency: 1 }, duration: 1s, mix: { put: 1 } }], checks: [watch] }",
  "p",
  () => 1,
  BUILT_IN,
);

type Ends = Readonly<Record<number, Partial<Catch>>>;

/** Plan 3 breaks a promise, so do 5 and 6, and 4 is odd. */
const SOME: Ends = {
  3: { broken: ["watch (Ordered)", "lease"] },
  4: { odd: ["watch undecided"] },
  5: { broken: ["watch (Ordered)"] },
  6: { broken: ["lease"] },
};

/** Each run takes a second. */
async function hunted(
  budgetMs: number,
  ends: Ends = SOME,
  shrunk: string[] = [],
  told: string[] = [],
): Promise<Hunted> {
  const context = new FakeContext();
  context.progress.say = (text) => void told.push(text);
  return await hunt(new Series(context, { budgetMs }), {
    plansMax: 100,
    run: async (number) => {
      context.clockMs += 1000;
      return {
        plan,
        broken: [],
        odd: [],
        unproven: [],
        idle: [],
        passed: !(number in ends),
        folder: `run ${number}`,
        ...ends[number],
      };
    },
    shrink: async ({ folder }, failure, stopped) => {
      while (!stopped()) context.clockMs += 1000;
      shrunk.push(`${failure} of ${folder} until ${context.clockMs / 1000} s`);
      return null;
    },
    discard: ({ folder }) => told.push(`${folder} is removed`),
  });
}

test("what fails alike is one kind, and the first of each broken promise is shrunk in what time is left", async () => {
  const shrunk: string[] = [];
  const { plans, kinds } = await hunted(20_000, SOME, shrunk);
  assert.equal(plans, 12);
  assert.deepEqual(
    kinds.map(({ failure, count, first }) => [failure, count, first.folder]),
    [
      ["watch (Ordered)", 2, "run 3"],
      ["watch undecided", 1, "run 4"],
      ["lease", 1, "run 6"],
    ],
  );
  assert.deepEqual(shrunk, ["watch (Ordered) of run 3 until 16 s", "lease of run 6 until 20 s"]);
});

test("a hunt that finds nothing to shrink takes all its time for plans", async () => {
  assert.equal((await hunted(20_000, { 4: { odd: ["too little was answered"] } })).plans, 20);
  assert.deepEqual(await hunted(3000), { plans: 3, passed: 3, kinds: [], idle: [] });
});

test("a run whose fault had no effect is told of, and has not passed", async () => {
  const told: string[] = [];
  const ends = { 1: { unproven: ["fault kill is not proven: n1 runs"] } };
  assert.deepEqual(await hunted(3000, ends, [], told), { plans: 3, passed: 2, kinds: [], idle: [] });
  assert.deepEqual(told, ["p: fault kill is not proven: n1 runs"]);
});

test("a check with nothing to judge is told of, and spoils the hunt when that is so in most of its runs", async () => {
  const told: string[] = [];
  const idle = { idle: ["watch"] };
  assert.deepEqual(await hunted(3000, { 1: idle }, [], told), { plans: 3, passed: 2, kinds: [], idle: [] });
  assert.deepEqual(told, ["p: nothing to judge for watch"]);
  assert.deepEqual((await hunted(3000, { 0: idle, 2: idle })).idle, ["watch"]);
});

test("ten runs of a kind keep their files, and all are counted", async () => {
  const told: string[] = [];
  const ends = Array.from({ length: 12 }, () => ({ odd: ["watch undecided"] }));
  assert.equal((await hunted(12_000, ends, [], told)).kinds[0]?.count, 12);
  assert.deepEqual(
    told.filter((text) => text.endsWith("removed")),
    ["run 10 is removed", "run 11 is removed"],
  );
});

test("a hunt passes only if most of its runs decided something, and none failed", async () => {
  const exitCodeOf = async (ends: Ends, interruptedBy: "SIGINT" | null = null) =>
    outcomeOfHunt(await hunted(10_000, ends), { interruptedBy, durationMs: 0, detailsOf: () => [] }).exitCode;
  const undecided = (count: number): Ends => Object.fromEntries(Array.from({ length: count }, (_, i) => [i, {}]));
  const outcome = decideOutcome(["run"], [{ subject: "liveness", kind: "liveness", summary: "every put failed" }]);
  const stuck = { odd: odditiesOf({ checks: [], outcome }) };
  assert.equal(await exitCodeOf({}), 0);
  assert.equal(await exitCodeOf(undecided(5)), 0);
  assert.equal(await exitCodeOf(undecided(6)), 3);
  assert.equal(await exitCodeOf({ 1: { odd: ["watch undecided"] } }), 3);
  assert.equal(await exitCodeOf({ 1: stuck }), 1);
  assert.equal(await exitCodeOf({ 1: { broken: ["crash (no room)"] } }), 1);
  assert.equal(await exitCodeOf({}, "SIGINT"), 130);
  assert.equal(await exitCodeOf({ 1: stuck, 2: { broken: ["lease", "crash"] } }, "SIGINT"), 2);
});
