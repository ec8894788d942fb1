/** The statistical test of `faultline fixed`, with scripted runs. */

import assert from "node:assert/strict";
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { type Failure, unavailable } from "../../../../src/harness/model/failure.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { type FixedResult, testFix, verifyFix } from "../../../../src/harness/reproduce/trials/fixed.ts";
import { changedTest } from "../../../../src/harness/reproduce/trials/same-test.ts";
import { type Trial, trialOf } from "../../../../src/harness/reproduce/trials/trial.ts";
import { Series } from "../../../../src/harness/run/series/series.ts";
import type { Rate } from "../../../../src/harness/stats/binomial.ts";
import { temporaryDirectory } from "../../cluster/support.ts";
import { FakeContext } from "../../run/series/series-context.ts";
import { CRASH, doubt, EXPIRY, OUTAGE, THREW, verdictOf, WRONG_TTL } from "../failures.ts";

/** Runs that cycle through these results. */
function runs(...results: readonly (Failure | "PASS" | "INCONCLUSIVE")[]): () => Promise<Trial> {
  let made = 0;
  return async () => {
    const result = results[made++ % results.length]!;
    return typeof result === "string"
      ? { status: result, failures: [], doubts: [], evidence: result === "PASS" ? [] : [doubt("fault-unverified")] }
      : { status: "FAIL", failures: [result], doubts: [], evidence: [] };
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
  const result = await verify(runs(EXPIRY, "PASS"), runs("PASS", "PASS", "INCONCLUSIVE"));
  assert.deepEqual([result.kind, result.old, result.new], ["fixed", { failed: 8, runs: 15 }, { failed: 0, runs: 9 }]);
  assert.deepEqual([result.failure, result.hidden?.toFixed(3)], ["lease (Expiry)", "0.283"]);
});

test("with a known failure rate, the old build has to fail only once", async () => {
  const result = await verify(runs("PASS", "PASS", EXPIRY), runs("PASS"), { failed: 3, runs: 20 });
  assert.deepEqual([result.kind, result.old, result.new], ["fixed", { failed: 1, runs: 3 }, { failed: 0, runs: 70 }]);
});

test("a new build that gives up a rule passes with a warning, unless that may hide the failure", async () => {
  const targets = {
    old: { kind: "ts" },
    new: { kind: "ts", traits: { profile: "etcd", deviations: ["revision-gaps"] } },
  };
  const after = (failure: Failure) =>
    testFix({ old: runs(failure), new: runs("PASS"), targets, failure: null, oldRate: null, log: () => {} });
  const unrelated = await after({ kind: "crash", site: null });
  assert.equal(unrelated.kind, "fixed");
  assert.match(JSON.stringify(unrelated.outcome.notes), /gives up the rule against revision-gaps/);
  const hidden = await after({ kind: "violation", check: "linearizable" });
  assert.deepEqual([hidden.kind, hidden.outcome.exitCode, hidden.new.runs], ["unknown", 64, 0]);
});

test("three folders are kept of the runs whose failure a stall excused, and those of all failed runs", async (t) => {
  const out = temporaryDirectory(t);
  const next = runs("INCONCLUSIVE", "INCONCLUSIVE", "INCONCLUSIVE", "INCONCLUSIVE", "INCONCLUSIVE", EXPIRY, EXPIRY);
  let made = 0;
  const run = async () => {
    const folder = join(out, String(++made));
    mkdirSync(folder);
    return { ...(await next()), folder, doubts: [{ kind: "inconclusive", cause: "host-stall" }] };
  };
  const plan = { target: { kind: "ts" } };
  const known = { failure: EXPIRY, oldRate: { failed: 3, runs: 20 } };
  await verifyFix({ old: plan, new: plan }, known, { run, series: new Series(new FakeContext()) });
  assert.deepEqual(readdirSync(out).sort(), ["1", "2", "3", "6", "7"]);
});

test("any failure of the new build ends the test", async () => {
  const still = await verify(runs(EXPIRY), runs("PASS", EXPIRY));
  assert.deepEqual([still.kind, still.new], ["broken", { failed: 1, runs: 2 }]);
  assert.match(still.text, /still fails \(lease \(Expiry\)\), in run 2/);
  assert.match((await verify(runs(EXPIRY), runs(WRONG_TTL))).text, /in another way \(lease \(TTL\)\)/);
});

test("a new build that hangs now and then is not a fix", async () => {
  const hung = trialOf(verdictOf({ liveness: [OUTAGE] }), []);
  const results = [await runs("PASS")(), hung];
  const { kind, text } = await verify(runs(EXPIRY), async () => results.shift() ?? (await runs("PASS")()));
  assert.deepEqual([kind, text], ["broken", "the new build fails in another way (liveness failure), in run 2"]);
});

test("the result is unknown if the old build does not fail, or if runs are inconclusive", async () => {
  assert.equal((await verify(runs("PASS"), runs("PASS"))).kind, "unknown");
  assert.equal((await verify(runs("INCONCLUSIVE"), runs("PASS"))).kind, "unknown");
  assert.equal((await verify(runs(EXPIRY), runs("INCONCLUSIVE"))).kind, "unknown");
});

test("the outcome counts the inconclusive runs, and more than a third of them prove no fix", async () => {
  const few = await verify(runs(EXPIRY, "PASS"), runs("PASS", "PASS", "INCONCLUSIVE"));
  assert.deepEqual([few.outcome.exitCode, few.outcome.notes[0]?.waived?.count], [0, 4]);
  const many = await verify(runs(EXPIRY, "PASS"), runs("PASS", "INCONCLUSIVE"));
  assert.deepEqual([many.kind, many.outcome.exitCode, many.hidden], ["unknown", 3, null]);
});

test("inconclusive runs do not raise the old build's failure rate", async () => {
  assert.deepEqual((await verify(runs(EXPIRY, "INCONCLUSIVE"), runs("PASS"))).old, { failed: 8, runs: 15 });
});

test("one check that throws or one missed threshold prevents a pass, and a crash keeps exit code 2", async () => {
  const firstWith = (facts: object, later: () => Promise<Trial>) => {
    const first = [trialOf(verdictOf(facts), [])];
    return async () => first.pop() ?? (await later());
  };
  const missed = { subject: "threshold", kind: "threshold", summary: "" };
  const results = [
    await verify(runs(EXPIRY, "PASS"), firstWith({ checks: [THREW] }, runs("PASS"))),
    await verify(firstWith({ checks: [THREW] }, runs(EXPIRY)), runs("PASS")),
    await verify(runs(EXPIRY, "PASS"), firstWith({ liveness: [missed] }, runs("PASS"))),
    await verify(runs(CRASH), runs(CRASH)),
  ];
  assert.deepEqual(
    results.map(({ kind, outcome }) => `${kind} ${outcome.exitCode}`),
    ["unknown 3", "unknown 3", "unknown 1", "broken 2"],
  );
  assert.deepEqual(results[2]?.new, { failed: 0, runs: 1 });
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
  const changed = (more) => changedTest(planWith({}), planWith(more));
  assert.equal(changed({ flags: { "election-timeout": 2000 }, apps: [{ ...app, command: ["new"] }] }), null);
  assert.deepEqual([changed({ members: 5 }), changed({ members: 1 })], [null, "members"]);
  assert.equal(changed({ thresholds: ["request.run.errors <= 100%"] }), "thresholds");
  assert.equal(changed({ apps: [app, { ...app, name: "repair" }] }), "apps");
  const plan = planWith({});
  assert.equal(changedTest({ ...plan, topology: { sites: {} } }, plan), "topology");
  assert.equal(changedTest(plan, { ...plan, laterKey: 1 }), "laterKey");
  const lenient = { kind: "ts", traits: { profile: "etcd", deviations: ["revision-gaps"] } };
  assert.equal(changedTest(plan, { ...plan, target: lenient }), "rule against revision-gaps");
  const withQuota = (bytes) => changed({ flags: { "quota-backend-bytes": bytes } });
  assert.deepEqual([300_000, 0, -1, 8e9].map(withQuota), ["quota", null, null, null]);
  const quotaInEnv = (bytes) => ({ env: { ETCD_QUOTA_BACKEND_BYTES: bytes } });
  assert.deepEqual(["300000", 8e9].map(quotaInEnv).map(changed), ["quota", null]);
  assert.equal(changedTest(planWith(quotaInEnv(8e9)), plan), "quota");
  assert.equal(changed({ faults: [] }), "faults");
  assert.equal(changed({ phases: [{ ...phase, open: { ratePerSecond: 1 } }] }), "phases");
  assert.equal(changed({ checks: ["linearizable"] }), `check ${planWith({}).checks[1]}`);
  assert.equal(changed({ api: { mix: { put: 1 } } }), "api");
  assert.equal(changed({ keys: { count: 100_000 } }), "keys");
  assert.equal(changed({ clients: { watchFrom: "oldest" } }), "clients");
  assert.equal(changed({ apps: [{ ...app, leads: { ...app.leads, stepDown: "1h" } }] }), "apps.worker.leads");
  assert.equal(changed({ apps: [{ ...app, count: 1 }] }), "apps.worker.count");
});

test("no fix is certified unless the old build shows the wanted failure, and often enough", async () => {
  const builds = { old: runs(CRASH), new: runs("PASS"), log: () => {} };
  const unseen = await testFix({ ...builds, failure: EXPIRY, oldRate: { failed: 15, runs: 15 } });
  const rare = await testFix({ ...builds, failure: CRASH, oldRate: { failed: 1, runs: 10_000 } });
  for (const { outcome } of [unseen, rare]) assert.equal(outcome.reasons[0]?.cause, "bug-undetected");
  assert.ok(unseen.old.runs < 15, "a frequent failure needs few runs to show");
});

test("the test ends as soon as the new build cannot pass, and says why", async () => {
  const always = (facts: object) => async () => trialOf(verdictOf(facts), []);
  const textOf = async (next: () => Promise<Trial>) => (await verify(runs(EXPIRY, "PASS"), next)).text;
  assert.match(await textOf(runs("PASS", "INCONCLUSIVE")), /inconclusive in 5 of 10 runs$/);
  assert.match(await textOf(always({ liveness: [{ ...OUTAGE, kind: "threshold" }] })), /missed a threshold, in run 1$/);
  assert.match((await verify(always({ checks: [THREW] }), runs("PASS"))).text, /threw an error in run 1 of the old/);
});

test("an outage is followed by what is stuck, unless the old build also has a violation", async () => {
  const put = unavailable("put");
  const promotion = unavailable("MemberPromote");
  const fixed = await verify(runs(put, promotion), runs("PASS"));
  assert.deepEqual([fixed.kind, fixed.failure, fixed.old.failed], ["fixed", "liveness failure of put", 8]);
  assert.match((await verify(runs(put), runs(put))).text, /still fails \(liveness failure of put\)/);
  assert.match((await verify(runs(put), runs(promotion))).text, /another way \(liveness failure of MemberPromote\)/);
  const mixed = await verify(runs(put, EXPIRY), runs("PASS"));
  assert.deepEqual([mixed.failure, mixed.old.failed], ["lease (Expiry)", 7]);
  const other = await testFix({ old: runs(promotion), new: runs("PASS"), failure: put, oldRate: null, log: () => {} });
  assert.equal(other.kind, "unknown");
  assert.match(other.text, /^the old build fails in another way \(liveness failure of MemberPromote\)/);
});
