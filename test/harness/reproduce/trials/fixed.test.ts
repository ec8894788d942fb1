/** The statistical test of `faultline fixed`, with scripted runs. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import type { Failure } from "../../../../src/harness/reproduce/trials/failure.ts";
import { changedTest, type FixedResult, testFix } from "../../../../src/harness/reproduce/trials/fixed.ts";
import type { Trial } from "../../../../src/harness/reproduce/trials/trial.ts";
import type { Rate } from "../../../../src/harness/stats/binomial.ts";
import { EXPIRY, WRONG_TTL } from "../failures.ts";

/** Runs that cycle through these results. */
function runs(...results: readonly (Failure | "PASS" | "INCONCLUSIVE")[]): () => Promise<Trial> {
  let made = 0;
  return async () => {
    const result = results[made++ % results.length]!;
    return typeof result === "string"
      ? { status: result, failures: [], anomalies: [] }
      : { status: "FAIL", failures: [result], anomalies: [] };
  };
}

function verify(
  old: () => Promise<Trial>,
  next: () => Promise<Trial>,
  oldRate: Rate | null = null,
): Promise<FixedResult> {
  return testFix({ old, new: next, failure: null, oldRate, log: () => {} });
}

test("the old build's failure rate determines how many clean runs prove a fix", async () => {
  const result = await verify(runs(EXPIRY, "PASS"), runs("PASS", "INCONCLUSIVE"));
  assert.deepEqual([result.kind, result.old, result.new], ["fixed", { failed: 8, runs: 15 }, { failed: 0, runs: 9 }]);
  assert.deepEqual([result.failure, result.hidden?.toFixed(3)], ["lease (Expiry)", "0.283"]);
});

test("with a known failure rate, the old build has to fail only once", async () => {
  const result = await verify(runs("PASS", "PASS", EXPIRY), runs("PASS"), { failed: 3, runs: 20 });
  assert.deepEqual([result.kind, result.old, result.new], ["fixed", { failed: 1, runs: 3 }, { failed: 0, runs: 70 }]);
});

test("any failure of the new build ends the test", async () => {
  const still = await verify(runs(EXPIRY), runs("PASS", EXPIRY));
  assert.deepEqual([still.kind, still.new], ["broken", { failed: 1, runs: 2 }]);
  assert.match(still.text, /still fails \(lease \(Expiry\)\), in run 2/);
  assert.match((await verify(runs(EXPIRY), runs(WRONG_TTL))).text, /in another way \(lease \(TTL\)\)/);
});

test("a new build that hangs now and then is not a fix", async () => {
  const hung = { status: "FAIL", failures: [], anomalies: [{ kind: "liveness", cause: "unavailable" }] };
  const results = [await runs("PASS")(), hung];
  const { kind, text } = await verify(runs(EXPIRY), async () => results.shift() ?? (await runs("PASS")()));
  assert.deepEqual([kind, text], ["broken", "the new build fails in another way (liveness failure), in run 2"]);
});

test("the result is unknown if the old build does not fail, or if runs are inconclusive", async () => {
  assert.equal((await verify(runs("PASS"), runs("PASS"))).kind, "unknown");
  assert.equal((await verify(runs("INCONCLUSIVE"), runs("PASS"))).kind, "unknown");
  assert.equal((await verify(runs(EXPIRY), runs("INCONCLUSIVE"))).kind, "unknown");
});

test("the new side may change settings and commands, but not what is tested", () => {
  const app = { name: "worker", count: 2, command: ["old"], leads: { from: "^leading", until: "^stepped down" } };
  const phase = { name: "p", open: { ratePerSecond: 10 }, duration: "5s", mix: { put: 1 } };
  const written = {
    name: "fix",
    api: { mix: { put: 1, watch: 1 } },
    apps: [app],
    phases: [phase],
    faults: [{ pause: { member: "leader" }, phase: "p" }],
  };
  const planWith = (more) => parsePlan(JSON.stringify({ ...written, ...more }), "fix", () => 1, BUILT_IN);
  const changed = (more) => changedTest(planWith({}), planWith(more), BUILT_IN);
  assert.equal(changed({ flags: { "election-timeout": 2000 }, apps: [{ ...app, command: ["new"] }] }), null);
  assert.deepEqual([changed({ members: 5 }), changed({ members: 1 })], [null, "members"]);
  assert.equal(changed({ faults: [] }), "faults");
  assert.equal(changed({ phases: [{ ...phase, open: { ratePerSecond: 1 } }] }), "phases");
  assert.equal(changed({ checks: ["linearizable"] }), `check ${planWith({}).checks[1]}`);
  assert.equal(changed({ api: { mix: { put: 1 } } }), "api");
  assert.equal(changed({ keys: { count: 100_000 } }), "keys");
  assert.equal(changed({ clients: { watchFrom: "oldest" } }), "clients");
  assert.equal(changed({ apps: [{ ...app, leads: { ...app.leads, stepDown: "1h" } }] }), "apps.worker.leads");
  assert.equal(changed({ apps: [{ ...app, count: 1 }] }), "apps.worker.count");
});
