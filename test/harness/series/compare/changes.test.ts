/** Whether a comparison says what is true, by simulated pairs with fixed seeds. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { changeOf, judgeChange, tailsOf } from "../../../../src/harness/series/compare/changes.ts";
import type { Pair } from "../../../../src/harness/series/compare/comparison.ts";
import { conclude, isDecided } from "../../../../src/harness/series/compare/conclude.ts";
import { BUDGET_MIN_MS, plannedLooks } from "../../../../src/harness/series/compare/schedule.ts";
import { type ByMetric, CAPACITY, CPU, findingsOf, MEMORY, normal, P50, P99, PUT_P50, pairOf } from "./simulated.ts";

const LIMIT = { text: `${CPU} +5%`, figure: CPU, share: 0.05, required: true };
const TAILS = { low: 0.01, high: 0.01 };

/** Pairs whose changes differ by `spread`; the machine is slower in some of them, which both builds feel. */
function draw(prng: Prng, change: number, spread: number, count: number): readonly Pair[] {
  return Array.from({ length: count }, (): Pair => {
    const machine = 100_000 * Math.exp(0.3 * normal(prng));
    const b = machine * (1 + change) * Math.exp(spread * normal(prng));
    return { first: "a", seed: 1, a: { [CPU]: machine }, b: { [CPU]: b } };
  });
}

/** How many of a thousand comparisons with looks after 10 and 20 pairs end in each way. */
function outcomes(change: number, spread: number): Readonly<Record<"pass" | "fail" | "inconclusive", number>> {
  const prng = new Prng(11);
  const ends = { pass: 0, fail: 0, inconclusive: 0 };
  for (let round = 0; round < 1000; round++) {
    const pairs = draw(prng, change, spread, 20);
    const decide = (count: number) =>
      judgeChange(changeOf(pairs.slice(0, count), CPU, "ns", tailsOf(LIMIT, [LIMIT], 2)), LIMIT).decision;
    const early = decide(10);
    ends[early === "inconclusive" ? decide(20) : early]++;
  }
  return ends;
}

test("a tenth more CPU is found, and no difference is cleared, on a machine as noisy as is bearable", () => {
  assert.ok(outcomes(0.1, 0.07).fail >= 970, JSON.stringify(outcomes(0.1, 0.07)));
  assert.ok(outcomes(0, 0.04).pass >= 970, JSON.stringify(outcomes(0, 0.04)));
});

test("what is not so is said in one comparison of a hundred, give or take the chance of a thousand draws", () => {
  for (const spread of [0.02, 0.07, 0.2]) {
    assert.ok(outcomes(0, spread).fail <= 19, `no change at ${spread}`);
    assert.ok(outcomes(0.05, spread).pass <= 19, `a change at the limit, at ${spread}`);
  }
});

/** Standard deviations of the logarithm of a pair's ratio. */
const QUIET: ByMetric = { [CPU]: 0.025, [P50]: 0.05, [PUT_P50]: 0.05, [P99]: 0.3, [CAPACITY]: 0.1, [MEMORY]: 0.05 };
/** So noisy that the limits no longer help: only the intervals hold false alarms back. */
const LOUD: ByMetric = { [CPU]: 0.2, [P50]: 0.5, [PUT_P50]: 0.5, [P99]: 1, [CAPACITY]: 0.5, [MEMORY]: 0.5 };

/** The statuses of whole comparisons of 15 minutes with all default limits, stopped as a real one would be. */
function comparisons(count: number, spreads: ByMetric, ratios: ByMetric = {}): Readonly<Record<string, number>> {
  const prng = new Prng(28);
  const looks = plannedLooks(15 * 60_000);
  const [empty, ends] = [
    { ...findingsOf([]), looks: looks.length },
    { PASS: 0, FAIL: 0, INCONCLUSIVE: 0 },
  ];
  for (let round = 0; round < count; round++) {
    const pairs: Pair[] = [];
    do pairs.push(pairOf((name) => (ratios[name] ?? 1) * Math.exp((spreads[name] ?? 0) * normal(prng))));
    while (pairs.length < 20 && !isDecided({ ...empty, pairs }, looks.includes(pairs.length)));
    ends[conclude({ ...empty, pairs }).outcome.status]++;
  }
  return ends;
}

test("with all default limits a build passes against itself, and false alarms stay under 1 % on any machine", (t) => {
  const [quiet, loud] = [comparisons(1000, QUIET), comparisons(2000, LOUD)];
  t.diagnostic(JSON.stringify({ quiet, loud }));
  assert.ok(quiet["PASS"] === 1000, JSON.stringify(quiet));
  assert.ok((loud["FAIL"] as number) < 20, JSON.stringify(loud));
});

test("a regression of twice its default limit is found in every metric", (t) => {
  for (const [name, ratio] of Object.entries({ [CPU]: 1.1, [P50]: 1.4, [P99]: 2, [CAPACITY]: 0.6, [MEMORY]: 1.4 })) {
    const ends = comparisons(100, QUIET, { [name]: ratio });
    t.diagnostic(`${name}: ${JSON.stringify(ends)}`);
    assert.ok((ends["FAIL"] as number) >= 99, `${name}: ${JSON.stringify(ends)}`);
  }
});

test("what is not decided says how many pairs would decide it, and they do", () => {
  const prng = new Prng(3);
  const pairs = draw(prng, 0.02, 0.08, 20);
  const judged = judgeChange(changeOf(pairs, CPU, "ns", TAILS), LIMIT);
  assert.equal(judged.decision, "inconclusive");
  const { pairsNeeded } = judged;
  assert.ok(pairsNeeded !== null && pairsNeeded > 0 && pairsNeeded < 1000, String(pairsNeeded));
});

test("without a value on both sides a pair counts for nothing, and without pairs nothing is said", () => {
  const pairs: readonly Pair[] = [
    { first: "a", seed: 1, a: { [CPU]: 10 }, b: {} },
    { first: "b", seed: 2, a: { [CPU]: 10 }, b: { [CPU]: 12 } },
  ];
  const change = changeOf(pairs, CPU, "ns", TAILS);
  assert.deepEqual([change.pairs, change.a, change.b, change.low], [1, 10, 12, null]);
  assert.equal(change.median.toFixed(3), "0.200");
  assert.equal(judgeChange(change, LIMIT).decision, "inconclusive");
  assert.equal(judgeChange(changeOf([], CPU, "ns", TAILS), LIMIT).decision, "inconclusive");
});

test("the looks are fixed by the budget", () => {
  const minutes = (count: number): readonly number[] => plannedLooks(count * 60_000);
  assert.deepEqual([minutes(8), minutes(15), minutes(30), minutes(600)], [[10], [10, 20], [10, 20, 40], [10, 20, 40]]);
  assert.ok(BUDGET_MIN_MS <= 8 * 60_000);
});
