/** The shrinking search against a simulated store: a function that gives each plan's probability of failing. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { hasStep } from "../../../../src/harness/load/api/plan.ts";
import { API } from "../../../../src/harness/load/kinds/api.ts";
import { DEFAULT_KEYS, type Plan } from "../../../../src/harness/model/plan.ts";
import { defaultChecks } from "../../../../src/harness/plan/checks.ts";
import { parsePlan, validatePlan } from "../../../../src/harness/plan/plan.ts";
import { settingsOf } from "../../../../src/harness/plan/workloads.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { type ShrunkPlan, shrinkPlan } from "../../../../src/harness/reproduce/shrink/shrink.ts";
import { shrunkText } from "../../../../src/harness/reproduce/shrink/shrink-run.ts";
import { EXPIRY, WRONG_TTL } from "../failures.ts";

const TEXT = `
name: hurt
description: Five faults, of which only the pause causes the failure.
members: 5
logLevel: debug
keys: { prefix: x/, count: 512, distribution: zipfian, valueBytes: 256 }
clients: { connectionsPerMember: 4, deadline: 2s, watchersPerMember: 3 }
leases: { count: 64, ttl: 3s, keepAliveEvery: 300ms }
phases:
  - { name: warm-up, closed: { concurrency: 20 }, duration: 5s, mix: { put: 1 } }
  - { name: steady, open: { ratePerSecond: 2000 }, duration: 60s, mix: { put: 1, get-linearizable: 3 } }
faults:
  - { partition: { isolate: follower }, phase: steady, at: 1s, duration: 2s }
  - { kill: { member: follower }, phase: steady, at: 5s, duration: 2s }
  - { pause: { member: leader }, phase: steady, at: 10s, duration: 5s }
  - { partition: { isolate: leader }, phase: steady, at: 20s, duration: 3s }
  - { kill: { member: leader }, phase: steady, at: 30s, duration: 2s }
checks: [linearizable, lease, watch]
thresholds: ["put.steady.p99 < 50ms"]
`;

const plan = parsePlan(TEXT, "hurt", () => 1, BUILT_IN);
const pauses = ({ faults }: Plan): number => faults.filter(({ fault }) => fault.kind === "pause").length;

async function shrunkOn(probability: (plan: Plan) => number, runsMax = 200, from = plan): Promise<ShrunkPlan | null> {
  const prng = new Prng(3);
  return await shrinkPlan({
    plan: from,
    failure: EXPIRY,
    run: async (candidate) => {
      const fails = prng.float() < probability(candidate);
      return { status: fails ? "FAIL" : "PASS", failures: fails ? [EXPIRY] : prng.below(10) === 0 ? [WRONG_TTL] : [] };
    },
    isValid: (candidate) => validatePlan(candidate, BUILT_IN).length === 0,
    workloads: ["kubernetes", "leases", "api"],
    checksOf: (candidate) => defaultChecks(candidate, BUILT_IN),
    runsMax,
    stopped: () => false,
    log: () => {},
  });
}

test("the result keeps what the failure needs, and nothing else", async () => {
  // The failure needs a leader that is paused for 3 s, and at least 8 leases.
  const shrunk = await shrunkOn((candidate) => {
    const { count = 0 } = (candidate["leases"] ?? {}) as { readonly count?: number };
    const hurts = candidate.faults.some(({ fault, durationMs }) => fault.kind === "pause" && durationMs >= 3000);
    return hurts && count >= 8 ? 0.95 : 0;
  });
  assert.ok(shrunk !== null && shrunk.after !== null && shrunk.stoppedBy === null, JSON.stringify(shrunk));
  const small = shrunk.plan;
  assert.deepEqual([pauses(small), small.faults.length, small.phases.length, small.members], [1, 1, 1, 1]);
  assert.ok((small.faults[0]?.durationMs ?? 0) < 5000);
  assert.deepEqual(small.keys, DEFAULT_KEYS);
  assert.equal(shrunk.without.length, 1);
  assert.deepEqual(shrunk.without[0]?.rate, { failed: 0, runs: 3 });
  assert.ok(shrunk.runs <= 200, `${shrunk.runs} runs`);
  const text = shrunkText(shrunk, EXPIRY, BUILT_IN);
  assert.ok(text.split("\n").filter((line) => line !== "" && !line.startsWith("#")).length <= 10, text);
  assert.deepEqual({ ...parsePlan(text, "small", () => 1, BUILT_IN), seed: 1 }, { ...small, seed: 1 });
});

test("a workload's mix and size are reduced to what the failure needs", async () => {
  const phases = "phases: [{ name: p, open: { ratePerSecond: 1 }, duration: 1s, mix: { put: 1 } }]";
  const from = parsePlan(`name: a\napi: {}\n${phases}`, "a", () => 1, BUILT_IN);
  const fails = (candidate: Plan): number => Number(hasStep(settingsOf(candidate, API)?.mix ?? {}, "lease"));
  const { mix, clients, keys } = settingsOf((await shrunkOn(fails, 200, from))?.plan ?? {}, API) ?? {};
  assert.deepEqual([mix, clients, keys], [{ lease: 6 }, 1, 1]);
});

test("a fault that must not start at 0 has its start time halved, not reduced to a few milliseconds", async () => {
  const pauseOf = ({ faults }: Plan) => faults.find(({ fault }) => fault.kind === "pause");
  const shrunk = await shrunkOn((candidate) => ((pauseOf(candidate)?.atMs ?? 0) > 0 ? 1 : 0));
  assert.ok(shrunk !== null);
  assert.equal(pauseOf(shrunk.plan)?.atMs, 1250);
});

test("the faults of a rare failure are repeated within one run", async () => {
  const shrunk = await shrunkOn((candidate) => (pauses(candidate) > 1 ? 0.95 : 0.3 * pauses(candidate)), 400);
  assert.ok(shrunk !== null && shrunk.after !== null);
  assert.deepEqual([pauses(shrunk.plan), shrunk.plan.faults.length], [2, 2]);
});

test("a plan that never fails gives null, and one that fails too rarely is returned unchanged", async () => {
  assert.equal(await shrunkOn(() => 0), null);
  const seldom = await shrunkOn((candidate) => (pauses(candidate) > 0 ? 0.1 : 0));
  assert.deepEqual([seldom?.stoppedBy, seldom?.plan], ["it fails too rarely", plan]);
});

test("when the run limit is reached, the best plan so far is returned", async () => {
  const shrunk = await shrunkOn((candidate) => (pauses(candidate) > 0 ? 1 : 0), 30);
  assert.ok(shrunk !== null);
  assert.equal(shrunk.runs, 30);
  assert.ok(shrunk.plan.faults.length < plan.faults.length);
  assert.equal(shrunk.stoppedBy, "the limit of 30 runs was reached");
});

test("a failure that the first seven runs miss is still found", async () => {
  let runs = 0;
  const rare = await shrunkOn(() => (++runs === 12 ? 1 : 0));
  assert.deepEqual([rare?.stoppedBy, rare?.before], ["it fails too rarely", { failed: 1, runs: 12 }]);
});

test("a failure that shows only when the faults are repeated is shrunk", async () => {
  const shrunk = await shrunkOn((candidate) => (pauses(candidate) > 1 ? 1 : 0), 400);
  assert.deepEqual([shrunk?.before, shrunk?.plan.faults.length], [{ failed: 0, runs: 20 }, 2]);
});

test("a step that was accepted by luck is undone, and the plan keeps its default checks", async () => {
  // The last step reduces the leases. That candidate fails three times by luck, and never again.
  let lucky = 3;
  const shrunk = await shrunkOn((candidate) => {
    const { count = 0 } = (candidate["leases"] ?? {}) as { readonly count?: number };
    return count === 64 || (count === 8 && lucky-- > 0) ? 1 : 0;
  });
  assert.ok(shrunk !== null && lucky < 0);
  assert.match(shrunkText(shrunk, EXPIRY, BUILT_IN), /count: 64/);
  assert.doesNotMatch(shrunkText(shrunk, EXPIRY, BUILT_IN), /checks:/);
});
