/** Shrinking for a missed threshold, against a simulated store: a function from a plan to its metric's value. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readThresholds } from "../../../../src/harness/metrics/thresholds.ts";
import { loadDurationMs, type Plan } from "../../../../src/harness/model/plan.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { shrinkPlan } from "../../../../src/harness/reproduce/shrink/shrink.ts";
import { shrunkText } from "../../../../src/harness/reproduce/shrink/shrink-run.ts";
import { ThresholdMeter } from "../../../../src/harness/reproduce/shrink/threshold.ts";
import { chooseFollowed, hasFollowed } from "../../../../src/harness/reproduce/trials/followed.ts";
import { Series } from "../../../../src/harness/run/series/series.ts";
import { slowTest } from "../../../support/effort.ts";
import { FakeContext } from "../../run/series/series-context.ts";
import { planWith, STEADY, trialWith } from "../thresholds.ts";
import { SEARCH } from "./simulated.ts";

const fault = (what: object, at: number) => ({ ...what, phase: "steady", at: `${at}s`, duration: "2s" });
const PAUSE = { pause: { member: "follower" } };
const FAULTS = [fault(PAUSE, 1), fault({ kill: { member: "leader" } }, 5), fault(PAUSE, 9)];
const startsOf = ({ faults }: Plan): number[] => faults.map(({ atMs }) => atMs / 1000);

/** Follows the plan's first threshold. `secondsIn` gives its metric's value, or null if there is none. */
async function shrink(plan: Plan, secondsIn: (plan: Plan) => number | null, runsMax = 200, budgetMs = Infinity) {
  const followed = chooseFollowed("plan", null, plan, plan.thresholds[0]);
  const context = new FakeContext();
  const series = new Series(context, { budgetMs });
  const meter = new ThresholdMeter(followed, runsMax, series);
  const tried: Plan[] = [];
  const run = async (candidate: Plan) => {
    tried.push(candidate);
    await context.sleep(loadDurationMs(candidate));
    const [{ figure }] = readThresholds(candidate).thresholds;
    const seconds = secondsIn(candidate);
    const trial = trialWith(candidate, seconds === null ? {} : { [figure]: seconds });
    meter.add({ ...trial, plan: candidate });
    return hasFollowed(trial, followed) ? { moment: null, pinned: candidate } : null;
  };
  const search = meter.limit({ ...SEARCH, plan, check: null, seen: null, runsMax, budgetMs, run });
  const shrunk = await meter.complete(await shrinkPlan(series, search), run);
  const text = shrunkText(shrunk, followed, BUILT_IN);
  assert.equal(shrunk.runs, tried.length);
  return { tried, text, plan: parsePlan(text, "shrunk", () => 1, BUILT_IN) };
}

test("faults, workloads and instances go, and everything else stays", async () => {
  const original = planWith(["put.run.outage < 1s", "put.run.errors < 40%", "put.run.p50 < 1ms"], {
    members: 5,
    flags: { "election-timeout": 500 },
    keys: { count: 5000 },
    leases: { count: 8, ttl: "5s", keepAliveEvery: "1s" },
    locks: { clients: 2 },
    apps: ["needed", "idle"].map((name) => ({ name, command: ["true"], count: 4 })),
    phases: [{ ...STEADY, name: "calm" }, STEADY],
    faults: FAULTS,
  });
  const isNeeded = (plan: Plan): boolean =>
    startsOf(plan).includes(5) && plan.apps?.[0].name === "needed" && plan.leases;
  const { plan, tried, text } = await shrink(original, (candidate) => (isNeeded(candidate) ? 8 : 0.1));
  assert.deepEqual([startsOf(plan), plan.apps.map(({ name, count }) => [name, count])], [[5], [["needed", 1]]]);
  assert.deepEqual([plan.locks ?? null, plan.thresholds], [null, ["put.run.outage < 1s", "put.run.errors < 40%"]]);
  for (const key of ["members", "flags", "keys", "clients", "phases"])
    for (const one of [plan, ...tried]) assert.deepEqual(one[key], original[key], key);
  assert.deepEqual([plan.leases, plan.faults[0].durationMs], [original.leases, 2000]);
  assert.match(text, /^# Threshold missed: put.run.outage < 1s.\n# This plan failed in 5 of 5 runs, measuring 8.00 s/);
  assert.match(text, /# Without its faults, the plan meets put.run.outage < 1s in 3 of 3 runs: 100 ms/);
});

test("a fault that the threshold names stays, and its generated name never passes to another", async () => {
  for (const [interval, starts] of [
    ["pause-follower", [1]],
    ["pause-follower-2", [9]],
    ["after-kill-leader", [5]],
  ] as const) {
    const { plan, text } = await shrink(planWith([`put@n3.${interval}.max < 1s`], { faults: FAULTS }), () => 8);
    assert.deepEqual(startsOf(plan), starts, interval);
    assert.match(text, /Without its faults, the plan also misses put@n3.steady.max < 1s in 3 of 3 runs: 8.00 s/);
  }
  const { text } = await shrink(planWith(["put@hit.pause-follower.max < 1s"], { faults: FAULTS }), () => 8);
  assert.match(text, /also misses put.steady.max < 1s/);
});

test("the threshold's workload and application stay, and a failover keeps two instances", async () => {
  const leads = { from: "^leading", until: "^stepped down" };
  const more = {
    leases: { count: 2, ttl: "5s", keepAliveEvery: "1s" },
    apps: [{ name: "owner", command: ["true"], count: 5, leads }],
    faults: FAULTS,
  };
  const ofLeases = await shrink(planWith(["keepalive.run.max < 1s"], more), () => 8);
  assert.deepEqual([ofLeases.plan.leases.count, ofLeases.plan.apps, ofLeases.plan.faults], [2, undefined, []]);
  assert.match(ofLeases.text, /The plan misses the threshold without any fault/);
  const ofApp = await shrink(planWith(["owner.run.failover < 1s"], more), ({ faults }) => (faults.length ? 8 : null));
  assert.deepEqual([ofApp.plan.leases ?? null, ofApp.plan.apps[0].count, ofApp.plan.faults.length], [null, 2, 1]);
  assert.match(ofApp.text, /Without its faults, the plan cannot decide owner.run.failover < 1s: not measured/);
});

slowTest("a lower limit is not missed by removing what it demands", async () => {
  const { plan } = await shrink(planWith(["put.run.outage > 5s"], { faults: FAULTS }), ({ faults }) => faults.length);
  assert.deepEqual(startsOf(plan), [1, 5, 9]);
});

test("a metric that needs a fault has no run without one", async () => {
  const { text, tried } = await shrink(planWith(["request.run.recovery < 1s"], { faults: FAULTS }), () => 8);
  assert.match(text, /The threshold's metric does not exist without the plan's faults/);
  assert.ok(tried.every(({ faults }) => faults.length > 0));
});

test("a search that reaches its limit has left room for a run without faults", async () => {
  const plan = planWith(["put.pause-follower.max < 1s"], { faults: FAULTS });
  const secondsIn = ({ faults }: Plan): number => (faults.length === 0 ? 0.1 : 8);
  for (const limits of [[3], [200, 70_000]]) {
    const { text, tried } = await shrink(plan, secondsIn, ...limits);
    assert.match(text, /Without its faults, the plan meets put.steady.max < 1s/);
    assert.match(text, /may not be minimal: the (limit of 3 runs was reached|time ran out)/);
    assert.equal(tried.length, limits.length === 1 ? 3 : 4);
  }
  assert.match((await shrink(plan, secondsIn, 1)).text, /ended before the plan could run without its faults/);
});
