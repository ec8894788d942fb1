/** The error rates and the power of the nightly suite's comparison, on simulated pairs with fixed seeds. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parse } from "yaml";
import { parseDurationMs } from "../../../../src/base/duration.ts";
import { namedPrng } from "../../../../src/base/named-prng.ts";
import type { Limit, Pair } from "../../../../src/harness/bench/compare/comparison.ts";
import { conclude, isDecided } from "../../../../src/harness/bench/compare/conclude.ts";
import { fixedRate, MEASURED_MS, samplingMs } from "../../../../src/harness/bench/compare/load.ts";
import { prepareComparison } from "../../../../src/harness/bench/compare/prepare.ts";
import { plannedLooks } from "../../../../src/harness/bench/compare/schedule.ts";
import { preloadMs } from "../../../../src/harness/model/data-set.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { nightlyTest, sized } from "../../../support/nightly.ts";
import { type ByMetric, CPU, findingsOf, MEMORY, normal, P99 } from "./simulated.ts";

const [entry] = parse(readFileSync("workloads/nightly.yaml", "utf8")).compare;
const sources = { plan: entry.plan, safetyPlan: "safety", limit: entry.limits };
const { plan, phase, limits: SHIPPED } = await prepareComparison(sources, { seed: 1, registry: BUILT_IN });
const DEFAULTS = SHIPPED.filter(({ text }) => !entry.limits.includes(text));
const LOOKS = plannedLooks(parseDurationMs(entry.budget), preloadMs(plan.keys));
const NIGHTS = sized({ usual: 100, nightly: 1000 });

/** The standard deviations of a pair's log ratios. */
const BUSY: ByMetric = { [CPU]: 0.04, [MEMORY]: 0.05, [P99]: 0.4, others: 0.2 };
/** So noisy that only the statistics prevent false alarms, and not the width of the limits. */
const NOISY: ByMetric = { [CPU]: 0.2, [P99]: 1, others: 0.5 };

/** The share of nights with each status. A night has the same pairs whatever its limits are. */
function simulate(spreads: ByMetric, ratios: ByMetric, limits: readonly Limit[] = SHIPPED, nights = NIGHTS) {
  const empty = { ...findingsOf([]), limits, looks: LOOKS.length };
  const side = (value: (name: string) => number) =>
    Object.fromEntries(SHIPPED.map(({ figure }) => [figure, value(figure)]));
  const a = side(() => 1);
  const counts = { PASS: 0, FAIL: 0, INCONCLUSIVE: 0, pairs: 0 };
  for (let night = 0; night < nights; night++) {
    const prng = namedPrng(1, `night ${night}`);
    const pairs: Pair[] = [];
    do {
      const b = side((name) => (ratios[name] ?? 1) * Math.exp((spreads[name] ?? spreads.others) * normal(prng)));
      pairs.push({ first: "a", seed: 1, a, b });
    } while (pairs.length < LOOKS.at(-1) && !isDecided({ ...empty, pairs }, LOOKS.includes(pairs.length)));
    counts[conclude({ ...empty, pairs }).outcome.status]++;
    counts.pairs += pairs.length;
  }
  return Object.fromEntries(Object.entries(counts).map(([name, count]) => [name, count / nights]));
}

test("both builds get the same lists, and every limit has its samples with a wide margin", () => {
  assert.equal(plan.kubernetes.paceLists, true);
  for (const { figure } of SHIPPED)
    assert.ok(samplingMs(plan, phase, fixedRate(phase, []), figure, 2) <= MEASURED_MS, figure);
});

test("an unchanged build passes on a busy host", (t) => {
  const result = simulate(BUSY, {});
  t.diagnostic(JSON.stringify(result));
  assert.ok(result.PASS >= 0.97 && result.FAIL <= 0.01);
});

nightlyTest("false alarms stay within 1 % on a very noisy host", (t) => {
  const result = simulate(NOISY, {}, SHIPPED, 10_000);
  t.diagnostic(JSON.stringify(result));
  assert.ok(result.FAIL <= 0.01);
});

test("10 % more CPU fails as often and as early as with the default limits alone", (t) => {
  const shipped = simulate(BUSY, { [CPU]: 1.1 });
  t.diagnostic(JSON.stringify(shipped));
  assert.ok(shipped.FAIL >= 0.99);
  assert.deepEqual(shipped, simulate(BUSY, { [CPU]: 1.1 }, DEFAULTS));
});

for (const metric of ["list.steady.p50", "keepalive.steady.p50"])
  test(`three times the ${metric} fails`, (t) => {
    const result = simulate(BUSY, { [metric]: 3 });
    t.diagnostic(JSON.stringify(result));
    assert.ok(result.FAIL >= 0.99);
  });
