/** The plan `paired` gets more load only for a limit that needs it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { limitWarnings } from "../../../../src/harness/bench/compare/limit-warnings.ts";
import { prepareComparison } from "../../../../src/harness/bench/compare/prepare.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";

for (const [limit, duration, rate, listEveryMs, changes] of [
  [["put.steady.p98 2x", "list.steady.p90 2x"], undefined, 100, 1500, 0],
  [["put.steady.p99 +10%"], undefined, 192, 1500, 1],
  [["put.steady.p99 +10%"], 20_000, 575, 1500, 1],
  [["list.steady.p95 +10%"], undefined, 100, 782, 1],
  [["put.steady.p99 2x", "update.steady.p99 2x", "list-unpaged.steady.p95 2x"], undefined, 384, 782, 2],
] as const)
  test(`${limit.join(", ")} can be decided in 15 minutes at ${rate} requests a second`, async () => {
    const sources = { plan: "paired", safetyPlan: "safety", limit, duration };
    const prepared = await prepareComparison(sources, { seed: 1, registry: BUILT_IN });
    const { plan, phase, dropped } = prepared;
    assert.deepEqual([phase.loop.ratePerSecond, plan.kubernetes.listEveryMs], [rate, listEveryMs]);
    assert.equal(dropped.filter(({ summary }) => summary.endsWith("has enough samples")).length, changes);
    assert.deepEqual(limitWarnings({ ...prepared, budgetMs: 15 * 60_000, durationMs: duration }), []);
  });
