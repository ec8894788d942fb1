/** The warnings about limits follow the length of a comparison's runs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { limitWarnings } from "../../../../src/harness/bench/compare/limit-warnings.ts";
import { findingsOf, PHASE, PLAN } from "./simulated.ts";

/** A p99 needs 50 s of this load, and a p99.9 needs 500 s. */
const SLOW_PUTS = { ...PHASE, loop: { ...PHASE.loop, ratePerSecond: 20 }, mix: { put: 1 } };

function warningsOf(limit: string, budgetMinutes: number, durationMs?: number): string {
  const { limits } = findingsOf([], [limit]);
  return limitWarnings({ plan: PLAN, phase: SLOW_PUTS, limits, budgetMs: budgetMinutes * 60_000, durationMs }).join();
}

test("runs that a percentile lengthens leave too few pairs, and the suggested budget has enough", () => {
  assert.equal(warningsOf("put.steady.p50 3x", 8), "");
  assert.match(warningsOf("put.steady.p99 3x", 8), /8 pairs can never fail request\.steady\.p50 .* budget of 15m/);
  assert.equal(warningsOf("put.steady.p99 3x", 15), "");
});

test("--duration decides whether a percentile gets its samples", () => {
  assert.match(warningsOf("put.steady.p99.9 3x", 600), /can neither fail nor pass/);
  assert.equal(warningsOf("put.steady.p99.9 3x", 600, 600_000), "");
  assert.match(warningsOf("put.steady.p99 3x", 600, 10_000), /a run of 10\.0 s has too few samples/);
});
