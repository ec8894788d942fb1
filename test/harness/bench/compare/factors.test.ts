/** Limits with a factor, and the release gate's use of them. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parse } from "yaml";
import type { Pair } from "../../../../src/harness/bench/compare/comparison.ts";
import { conclude, isDecided } from "../../../../src/harness/bench/compare/conclude.ts";
import { readLimits } from "../../../../src/harness/bench/compare/limits.ts";
import { comparedPhase, MEASURED_MS, measuredMs } from "../../../../src/harness/bench/compare/load.ts";
import type { Phase } from "../../../../src/harness/model/plan.ts";
import { headHtml } from "../../../../src/harness/report/document/page.ts";
import { loadPlanFile } from "../../../../src/harness/run/plan-file.ts";
import { CAPACITY, CPU, findingsOf, P50, PHASE, PLAN, PUT_P50, pairOf } from "./simulated.ts";

const TAIL = "put.steady.p98";
/** It has no default limit that could decide in place of a factor. */
const GET_P50 = "get-linearizable.steady.p50";
const LIMITS = [`${TAIL} 3x`];

/** A pair for each ratio of B's `metric` to A's. With null, B has too few samples of it. */
function pairsOf(metric: string, ratios: readonly (number | null)[]): readonly Pair[] {
  return ratios.map((ratio, i) => {
    const pair = pairOf(() => 0.991 + i / 500);
    const b = ratio === null ? pair.b : { ...pair.b, [metric]: 1000 * ratio };
    return { ...pair, a: { ...pair.a, [metric]: 1000 }, b };
  });
}

function times(count: number, ratio: number | null): readonly (number | null)[] {
  return Array.from({ length: count }, () => ratio);
}

for (const [what, ratios, status] of [
  ["beyond it in every pair", times(10, 3.1), "FAIL"],
  ["just within it in every pair", times(10, 2.9), "PASS"],
  ["beyond it in four pairs of ten", [...times(4, 20), ...times(6, 1)], "PASS"],
  ["beyond it in half of the pairs", [...times(5, 20), ...times(5, 1)], "INCONCLUSIVE"],
  ["beyond it in all pairs but one", [...times(9, 20), 1], "FAIL"],
  ["beyond it in seven pairs of ten", [...times(7, 4), ...times(3, 1)], "INCONCLUSIVE"],
  ["beyond it in the few pairs with samples", [...times(8, 20), ...times(12, null)], "INCONCLUSIVE"],
  ["without samples in half of the pairs", [...times(5, null), ...times(5, 1)], "INCONCLUSIVE"],
  ["without samples", times(10, null), "INCONCLUSIVE"],
] as const)
  test(`a factor on a tail that is ${what}: ${status}`, () => {
    const findings = findingsOf(pairsOf(TAIL, ratios), LIMITS);
    assert.equal(conclude(findings).outcome.status, status);
    assert.equal(isDecided(findings, true), status !== "INCONCLUSIVE");
  });

test("a factor ends a comparison after three pairs, or five for a tail", () => {
  const stops = (metric: string, count: number, ratio: number): boolean =>
    isDecided(findingsOf(pairsOf(metric, times(count, ratio)), [`${metric} 2x`]), false);
  assert.deepEqual([stops(PUT_P50, 2, 2.5), stops(PUT_P50, 3, 2.5)], [false, true]);
  assert.deepEqual([stops(TAIL, 4, 2.5), stops(TAIL, 5, 2.5)], [false, true]);
  assert.deepEqual([stops(CAPACITY, 3, 2.5), stops(CAPACITY, 3, 0.4)], [false, true]);
  const { outcome } = conclude(findingsOf(pairsOf(TAIL, times(5, 20)), LIMITS));
  assert.match(outcome.reasons[0].summary, /p98 put latency .*over 3 times worse in all 5 pairs, limit 3 times/);
});

test("with five factors of 2, a change below 3 times gets five pairs if the budget has them", () => {
  const limits = [GET_P50, PUT_P50, P50, CPU, CAPACITY].map((metric) => `${metric} 2x`);
  const after = (count: number, ratio: number, some = limits) =>
    findingsOf(pairsOf(GET_P50, times(count, ratio)), some);
  assert.equal(isDecided(after(4, 2.5), false), false);
  assert.equal(conclude(after(4, 2.5)).outcome.status, "FAIL");
  assert.equal(isDecided(after(5, 2.5), false), true);
  assert.equal(isDecided(after(3, 3.5), false), true);
  assert.equal(isDecided(after(3, 2.5, limits.slice(0, 4)), false), true);
});

test("factors neither replace a default limit nor change its confidence interval", () => {
  const pairs = pairsOf(CPU, [1.1, 1.12, 1.08, 1.11, 1.09, 1.13, 1.07, 1.14, 1.06, 1.15]);
  const plain = conclude(findingsOf(pairs)).judged;
  const { judged } = conclude(findingsOf(pairs, [`${CPU} 3x`, `${PUT_P50} 3x`, ...LIMITS]));
  assert.equal(plain[0]?.decision, "fail");
  assert.deepEqual(judged.slice(0, plain.length), plain);
});

test("a pass counts a metric with two limits once", () => {
  const answer = (limits: readonly string[]): string => {
    const findings = findingsOf(pairsOf(TAIL, times(10, 1)), limits);
    return conclude(findings).headline;
  };
  assert.equal(answer([`${PUT_P50} 3x`]), answer([]));
});

test("the page of a pass has its caveat above the table, which a gate's factors make longer than a screen", () => {
  const { outcome, headline } = conclude(findingsOf(pairsOf(TAIL, times(10, 1))));
  const proof = [{ columns: ["metric"], rows: [[TAIL]] }];
  const caveats = [{ effect: "The differences may be distorted", detail: "" }];
  assert.match(headHtml({ outcome, headline, proof, caveats }).markup, /Caveat: .*<table/s);
});

test("a metric can have one factor beside one percentage", () => {
  const { errors } = readLimits([`${TAIL} +50%`, `${TAIL} 3x`, `${TAIL} 4x`], PLAN, PHASE);
  assert.deepEqual(errors, [{ index: 2, message: `${TAIL} has two limits` }]);
});

test("the release gate limits the median and the tail of each class, and its load gives them their samples", async () => {
  const [entry] = parse(readFileSync("workloads/release.yaml", "utf8")).compare;
  const { plan } = await loadPlanFile(entry.plan, { target: { kind: "ts" }, seed: 1 });
  const phase = comparedPhase(plan) as Phase;
  const { limits } = readLimits(entry.limits, plan, phase);
  const metrics = limits.filter(({ factor }) => factor === 3).map(({ figure }) => figure);
  const classes = Object.keys(phase.mix);
  assert.ok(["put", "update", "range"].every((name) => classes.includes(name)));
  assert.deepEqual(metrics.toSorted(), classes.flatMap((name) => [`${name}.steady.p50`, `${name}.steady.p98`]).sort());
  assert.equal(measuredMs(plan, phase, 600, metrics), MEASURED_MS);
});
