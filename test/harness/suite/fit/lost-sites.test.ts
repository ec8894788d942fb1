/** The thresholds that an entry keeps on an external cluster, whose members may have any name. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { chooseMetrics } from "../../../../src/harness/bench/vary/metrics.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { withoutUnmeasurable } from "../../../../src/harness/suite/fit/losses.ts";

const TEXT = `
name: p
target: endpoints=127.0.0.1:1,127.0.0.1:2
phases: [{ name: steady, open: { ratePerSecond: 100 }, duration: 9s, mix: { put: 1 } }]`;
const plan = parsePlan(TEXT, "p", () => 1, BUILT_IN);

test("a site that was left out with the topology is not taken for a member", () => {
  const thresholds = ["put.steady.p50 < 1s", "put@n1.steady.p50 < 1s", "put@east.steady.p50 < 1s"];
  const kept = (changes) =>
    withoutUnmeasurable({ kind: "plan", plan, thresholds, metrics: [], changes }, {}).thresholds;
  assert.deepEqual(kept([]), thresholds);
  assert.deepEqual(kept([{ kind: "setting", name: "topology" }]), thresholds.slice(0, 2));
});

test("--metric can name a member of an external cluster", () => {
  assert.deepEqual(chooseMetrics([plan], ["put@m1.run.outage"]), ["put@m1.run.outage"]);
});
