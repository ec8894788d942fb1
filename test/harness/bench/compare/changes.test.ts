/** The error rates and the power of a comparison's statistics, on simulated pairs with fixed seeds. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { changeOf, evaluateChange, tailsOf } from "../../../../src/harness/bench/compare/changes.ts";
import type { Pair } from "../../../../src/harness/bench/compare/comparison.ts";
import { conclude, isDecided } from "../../../../src/harness/bench/compare/conclude.ts";
import { BUDGET_MIN_MS, plannedLooks } from "../../../../src/harness/bench/compare/schedule.ts";
import { slowTest } from "../../../support/effort.ts";
import {
  type ByMetric,
  CAPACITY,
  CPU,
  findingsOf,
  MEMORY,
  normal,
  P50,
  P99,
  PUT_P50,
  pairOf,
  WATCH_P50,
} from "./simulated.ts";

const LIMIT = { text: `${CPU} +5%`, figure: CPU, share: 0.05, required: true };
const TAILS = { low: 0.01, high: 0.01 };

/** Pairs whose log ratios have the standard deviation `spread`. Host noise affects both builds of a pair alike. */
function randomPairs(prng: Prng, change: number, spread: number, count: number): readonly Pair[] {
  return Array.from({ length: count }, (): Pair => {
    const machine = 100_000 * Math.exp(0.3 * normal(prng));
    const b = machine * (1 + change) * Math.exp(spread * normal(prng));
    return { first: "a", seed: 1, a: { [CPU]: machine }, b: { [CPU]: b } };
  });
}

/** The decisions of a thousand comparisons with interim analyses after 10 and 20 pairs. */
function outcomes(change: number, spread: number): Readonly<Record<"pass" | "fail" | "inconclusive", number>> {
  const prng = new Prng(11);
  const ends = { pass: 0, fail: 0, inconclusive: 0 };
  for (let round = 0; round < 1000; round++) {
    const pairs = randomPairs(prng, change, spread, 20);
    const decide = (count: number) =>
      evaluateChange(changeOf(pairs.slice(0, count), CPU, "ns", tailsOf(LIMIT, [LIMIT], 2)), LIMIT).decision;
    const early = decide(10);
    ends[early === "inconclusive" ? decide(20) : early]++;
  }
  return ends;
}

test("under moderate noise, 10 % more CPU fails and an unchanged build passes", () => {
  const slower = outcomes(0.1, 0.07);
  assert.ok(slower.fail >= 970, JSON.stringify(slower));
  const unchanged = outcomes(0, 0.04);
  assert.ok(unchanged.pass >= 970, JSON.stringify(unchanged));
});

test("false alarms and false passes stay at 1 %, within the sampling error of a thousand comparisons", () => {
  for (const spread of [0.02, 0.07, 0.2]) {
    assert.ok(outcomes(0, spread).fail <= 19, `no change at ${spread}`);
    assert.ok(outcomes(0.05, spread).pass <= 19, `a change at the limit, at ${spread}`);
  }
});

/** The standard deviation of a pair's log ratio for each metric, on a quiet host. */
const QUIET: ByMetric = {
  [CPU]: 0.025,
  [P50]: 0.05,
  [PUT_P50]: 0.05,
  [WATCH_P50]: 0.05,
  [P99]: 0.3,
  [CAPACITY]: 0.1,
  [MEMORY]: 0.05,
};
/** A host so noisy that the limits no longer help: only the confidence intervals prevent false alarms. */
const NOISY: ByMetric = {
  [CPU]: 0.2,
  [P50]: 0.5,
  [PUT_P50]: 0.5,
  [WATCH_P50]: 0.5,
  [P99]: 1,
  [CAPACITY]: 0.5,
  [MEMORY]: 0.5,
};

/** Counts the outcomes of whole 15-minute comparisons with the default limits, stopping each as a real one would. */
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

slowTest(
  "with all default limits a build passes against itself, and false alarms stay under 1 % on any machine",
  (t) => {
    const [quiet, noisy] = [comparisons(1000, QUIET), comparisons(2000, NOISY)];
    t.diagnostic(JSON.stringify({ quiet, noisy }));
    assert.ok(quiet["PASS"] === 1000, JSON.stringify(quiet));
    assert.ok((noisy["FAIL"] as number) < 20, JSON.stringify(noisy));
  },
);

slowTest("a regression of twice its default limit is detected in every metric", (t) => {
  for (const [name, ratio] of Object.entries({ [CPU]: 1.1, [P50]: 1.4, [P99]: 2, [CAPACITY]: 0.6, [MEMORY]: 1.4 })) {
    const ends = comparisons(100, QUIET, { [name]: ratio });
    t.diagnostic(`${name}: ${JSON.stringify(ends)}`);
    assert.ok((ends["FAIL"] as number) >= 99, `${name}: ${JSON.stringify(ends)}`);
  }
});

test("an inconclusive limit estimates how many more pairs would decide it", () => {
  const prng = new Prng(3);
  const pairs = randomPairs(prng, 0.02, 0.08, 20);
  const result = evaluateChange(changeOf(pairs, CPU, "ns", TAILS), LIMIT);
  assert.equal(result.decision, "inconclusive");
  const { pairsNeeded } = result;
  assert.ok(pairsNeeded !== null && pairsNeeded > 0 && pairsNeeded < 1000, String(pairsNeeded));
});

test("a pair without a value on both sides is ignored, and too few pairs are inconclusive", () => {
  const pairs: readonly Pair[] = [
    { first: "a", seed: 1, a: { [CPU]: 10 }, b: {} },
    { first: "b", seed: 2, a: { [CPU]: 10 }, b: { [CPU]: 12 } },
  ];
  const change = changeOf(pairs, CPU, "ns", TAILS);
  assert.deepEqual([change.pairs, change.a, change.b, change.low], [1, 10, 12, null]);
  assert.equal(change.median.toFixed(3), "0.200");
  assert.equal(evaluateChange(change, LIMIT).decision, "inconclusive");
  assert.equal(evaluateChange(changeOf([], CPU, "ns", TAILS), LIMIT).decision, "inconclusive");
});

test("the analyses share the error probability, and the limits also share that of a false alarm", () => {
  const capacity = { ...LIMIT, figure: CAPACITY, share: -0.2, required: false };
  assert.deepEqual(tailsOf(LIMIT, [LIMIT, capacity], 2), { low: 0.0025, high: 0.005 });
  assert.deepEqual(tailsOf(capacity, [LIMIT, capacity], 4), { low: 0.0025, high: 0.00125 });
});

test("a change fails only if it is significant and beyond the limit, and passes only if its interval is within", () => {
  for (const [low, median, high, decision] of [
    [0.01, 0.06, 0.1, "fail"],
    [-0.01, 0.06, 0.1, "inconclusive"],
    [0.01, 0.04, 0.06, "inconclusive"],
    [0.01, 0.03, 0.04, "pass"],
  ] as const) {
    const change = { ...changeOf([], CPU, "ns", TAILS), pairs: 10, low, median, high };
    assert.equal(evaluateChange(change, LIMIT).decision, decision, `${median} in [${low}, ${high}]`);
  }
});

test("the budget determines the interim analyses", () => {
  const minutes = (count: number): readonly number[] => plannedLooks(count * 60_000);
  assert.deepEqual([minutes(8), minutes(15), minutes(30), minutes(600)], [[10], [10, 20], [10, 20, 40], [10, 20, 40]]);
  assert.deepEqual(plannedLooks(30 * 60_000, 20_000), [10, 20]);
  assert.ok(BUDGET_MIN_MS <= 8 * 60_000);
});
