/** Runs, comparisons and capacity searches expect the same samples of a metric. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { Design } from "../../../src/harness/bench/capacity/design.ts";
import { limitWarnings } from "../../../src/harness/bench/compare/limit-warnings.ts";
import { readLimits } from "../../../src/harness/bench/compare/limits.ts";
import { measuredMs } from "../../../src/harness/bench/compare/load.ts";
import { keyPicker } from "../../../src/harness/load/keys.ts";
import { samplesPerSecond } from "../../../src/harness/metrics/expected-samples.ts";
import { upperHalfShare } from "../../../src/harness/model/key-distribution.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { thresholdWarnings } from "../../../src/harness/run/threshold-warnings.ts";
import { parsed } from "../bench/read-modes/fake-runs.ts";

const TAIL = "watch.steady.p99.9";
const STEP = { stepMs: 1000, stepMaxMs: 60_000, maxRate: 10_000 };

function loadOf(mix: object, more: object = {}) {
  const phases = [{ name: "steady", open: { ratePerSecond: 100 }, duration: "10s", mix }];
  const plan = parsed({ name: "samples", members: 3, keys: { count: 100, distribution: "uniform" }, phases, ...more });
  return { plan, phase: plan.phases[0] };
}

test("a watch has a sample for each written value and each watcher of its key", () => {
  for (const [mix, clients, expected] of [
    [{ put: 1 }, {}, 300],
    [{ put: 1, delete: 1 }, {}, 150],
    [{ update: 1 }, {}, 300],
    [{ put: 1, update: 1 }, {}, 225],
    [{ put: 1 }, { watchersPerMember: 3 }, 750],
    [{ put: 1 }, { watchedKeys: 25 }, 75],
    [{ put: 1 }, { watchersPerMember: 0 }, 0],
  ] as const) {
    const { plan, phase } = loadOf(mix, { clients });
    assert.equal(samplesPerSecond({ what: "watch" }, phase, plan), expected, JSON.stringify([mix, clients]));
  }
});

test("the upper half of the keys gets the expected share of the operations", () => {
  const prng = new Prng(1);
  for (const distribution of ["uniform", "sequential", "hot", "zipfian"] as const) {
    const pick = keyPicker(400, distribution);
    const share = Array.from({ length: 20_000 }, (_, i) => pick(prng, i)).filter((key) => key >= 200).length / 20_000;
    assert.ok(Math.abs(upperHalfShare({ count: 400, distribution }) - share) < 0.01, `${distribution}: ${share}`);
  }
});

test("a run, a comparison and a search all count 300 events a second for a watch's tail", () => {
  const load = loadOf({ put: 1 }, { thresholds: [`${TAIL} < 1s`] });
  assert.match(thresholdWarnings(load.plan, BUILT_IN).join(), /needs 10,000 samples and gets about 3,000:/);
  assert.equal(measuredMs(load.plan, load.phase, 100, [TAIL]), 38_334);
  assert.equal(new Design(load, [], BUILT_IN, STEP).durationMs(100), 40_300);
});

test("a comparison warns if even its longest run has too few events", () => {
  const load = loadOf({ put: 1, delete: 1 });
  const { limits } = readLimits([`${TAIL} 3x`], load.plan, load.phase);
  assert.match(limitWarnings({ ...load, limits, budgetMs: 3_600_000 }).join(), /can neither fail nor pass/);
});
