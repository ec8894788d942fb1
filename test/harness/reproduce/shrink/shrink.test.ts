/** The shrinking search against a simulated store: a function that gives each plan's probability of failing. */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { API } from "../../../../src/harness/load/kinds/api/kind.ts";
import { hasStep } from "../../../../src/harness/load/kinds/api/plan.ts";
import { DEFAULT_KEYS, loadDurationMs, type Plan } from "../../../../src/harness/model/plan.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { settingsOf } from "../../../../src/harness/plan/workloads.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { shrunkText } from "../../../../src/harness/reproduce/shrink/shrink-run.ts";
import { slowTest } from "../../../support/effort.ts";
import { EXPIRY } from "../failures.ts";
import { SEARCH, simulateShrinking } from "./simulated.ts";

const TEXT = `
name: hurt
description: Five faults, of which only the pause causes the failure.
members: 5
logLevel: debug
flags: { snapshot-count: 10, election-timeout: 500 }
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

const leasesOf = (candidate: Plan): number => ((candidate["leases"] ?? {}) as { readonly count?: number }).count ?? 0;
const PHASES = "phases: [{ name: p, open: { ratePerSecond: 1 }, duration: 1s, mix: { put: 1 } }]";
const planOf = (text: string): Plan => parsePlan(`name: a\n${text}`, "a", () => 1, BUILT_IN);

/** The failure needs a leader that is paused for 3 s, at least 8 leases, and one of the flags. */
function isHurt(candidate: Plan): number {
  const isPaused = candidate.faults.some(({ fault, durationMs }) => fault.kind === "pause" && durationMs >= 3000);
  return Number(isPaused && leasesOf(candidate) >= 8 && candidate.flags?.["election-timeout"] === 500);
}

async function shrunkOn(...[probability, options]: Simulated) {
  const { shrunk, ...rest } = await simulateShrinking(probability, { plan, check: "lease", ...options });
  assert.ok(shrunk !== null);
  return { ...shrunk, ...rest };
}
type Simulated = [Parameters<typeof simulateShrinking>[0], Partial<Parameters<typeof simulateShrinking>[1]>?];

slowTest("the result keeps what the failure needs, and nothing else", async () => {
  const shrunk = await shrunkOn(isHurt);
  const small = shrunk.plan;
  assert.deepEqual([shrunk.after, shrunk.stoppedBy], [{ failed: 5, runs: 5 }, null]);
  assert.deepEqual([pauses(small), small.faults.length, small.phases.length, small.members], [1, 1, 1, 1]);
  assert.ok(loadDurationMs(small) < 5000);
  assert.deepEqual([small.keys, small.flags], [DEFAULT_KEYS, { "election-timeout": 500 }]);
  assert.deepEqual(shrunk.without, [{ fault: "pause-leader", rate: { failed: 0, runs: 2 } }]);
  assert.ok(shrunk.runs <= 60, `${shrunk.runs} runs`);
  const text = shrunkText(shrunk, EXPIRY, BUILT_IN);
  assert.ok((SEARCH.linesOf(small) ?? 11) <= 10, text);
  assert.doesNotMatch(text, /checks:/);
  assert.deepEqual({ ...parsePlan(text, "small", () => 1, BUILT_IN), seed: 1 }, { ...small, seed: 1 });
});

slowTest("the first candidate ends just after the failure, and one failure accepts it", async () => {
  const moment = { phase: "steady", afterMs: 15_200, faults: plan.faults.slice(0, 3).map(({ name }) => name) };
  const { tried, before } = await shrunkOn(isHurt, { seen: { moment, pinned: plan } });
  assert.deepEqual([loadDurationMs(tried[0] as Plan), tried[0]?.faults.length, before.runs], [5000 + 19_500, 3, 0]);
  assert.notDeepEqual(tried[1], tried[0]);
  assert.ok(tried.every((one) => loadDurationMs(one) < loadDurationMs(plan)));
});

slowTest("a soak loses its epochs, and each repetition that the failure does not need", async () => {
  const soak = parsePlan(readFileSync("workloads/soak.yaml", "utf8"), "soak", () => 1, BUILT_IN);
  const fails = (candidate: Plan): number =>
    pauses(candidate) * Number(candidate.faults.some(({ fault, everyMs }) => fault.kind === "kill" && everyMs));
  const { plan: small } = await shrunkOn(fails, { plan: soak, check: "linearizable" });
  assert.deepEqual([small.epochs, small.stopEarly], [undefined, undefined]);
  assert.deepEqual(
    small.faults.map(({ everyMs }) => everyMs),
    [300_000, undefined],
  );
});

slowTest("a cut that loses the failure is not kept", async () => {
  const moment = { phase: "steady", afterMs: 100, faults: [] };
  const shrunk = await shrunkOn(isHurt, { seen: { moment, pinned: plan } });
  assert.deepEqual([shrunk.before, pauses(shrunk.plan)], [{ failed: 1, runs: 1 }, 1]);
});

slowTest("lanes shorten the search, and two removals that each keep the failure are not both taken", async () => {
  const isEither = ({ faults }: Plan): number =>
    Number(faults.some(({ fault }) => fault["isolate"] === "follower" || fault["member"] === "leader"));
  const either = await shrunkOn(isEither, { lanesMax: 4 });
  assert.deepEqual([isEither(either.plan), either.plan.faults.length], [1, 1]);
  const [alone, together] = [await shrunkOn(isHurt), await shrunkOn(isHurt, { lanesMax: 4 })];
  assert.deepEqual(together.plan, alone.plan);
  assert.ok(together.context.clockMs < 0.9 * alone.context.clockMs);
});

slowTest("a failure in a third of the runs is shrunk, and its rate is reported", async () => {
  for (const seed of [1, 2, 3]) {
    const { plan: small, after, stoppedBy } = await shrunkOn((one) => isHurt(one) / 3, { seed, runsMax: 400 });
    assert.deepEqual([isHurt(small), stoppedBy], [1, null]);
    assert.ok((SEARCH.linesOf(small) ?? 11) <= 10 && after !== null && after.failed < after.runs, `seed ${seed}`);
  }
});

slowTest("a result that is too short to fail often is stretched", async () => {
  const seen = new Map<string, number>();
  const shrunk = await shrunkOn((candidate) => {
    const runs = seen.get(JSON.stringify(candidate)) ?? 0;
    seen.set(JSON.stringify(candidate), runs + 1);
    return Number(loadDurationMs(candidate) >= 3000 || runs % 3 === 0);
  });
  assert.deepEqual([loadDurationMs(shrunk.plan), shrunk.after], [4000, { failed: 5, runs: 5 }]);
});

slowTest("a stretched plan that has always failed is kept when the runs end before it is confirmed", async () => {
  const shrunkWithin = (runsMax: number) => {
    const seen = new Map<string, number>();
    const probability = (candidate: Plan): number => {
      const runs = seen.get(JSON.stringify(candidate)) ?? 0;
      seen.set(JSON.stringify(candidate), runs + 1);
      return Number(loadDurationMs(candidate) >= 3000 || runs === 0);
    };
    return shrunkOn(probability, { runsMax });
  };
  const { runs } = await shrunkWithin(200);
  assert.deepEqual((await shrunkWithin(runs - 2)).after, { failed: 3, runs: 3 });
});

slowTest("steps that were accepted by luck are undone", async () => {
  // Every candidate without the flag fails once, and never with the default checks that the confirmation has.
  const shrunk = await shrunkOn((one) => Number(one.flags?.["snapshot-count"] === 10 || one.checks.length === 1));
  assert.deepEqual([shrunk.plan.flags?.["snapshot-count"], shrunk.after], [10, { failed: 5, runs: 5 }]);
  assert.deepEqual(shrunk.plan.faults, []);
});

slowTest("a workload's mix and size are reduced to what the failure needs", async () => {
  const fails = (candidate: Plan): number => Number(hasStep(settingsOf(candidate, API)?.mix ?? {}, "lease"));
  const shrunk = await shrunkOn(fails, { plan: planOf(`api: {}\n${PHASES}`), check: null });
  const { mix, clients, keys } = settingsOf(shrunk.plan, API) ?? {};
  assert.deepEqual([mix, clients, keys], [{ lease: 6 }, 1, 1]);
});

slowTest("what a fault chose at random is named, and narrowed to the items that the failure needs", async () => {
  const from = planOf(`${PHASES}\nfaults: [{ nemesis: {}, phase: p }]`);
  const kinds = { kill: 1, pause: 1, partition: 1, latency: 1, compact: 1, defragment: 1 };
  const pinned = (one: Plan): Plan => ({
    ...one,
    faults: one.faults.map((planned) => ({ ...planned, fault: { kinds, ...planned.fault } })),
  });
  const kindsOf = ({ faults: [first] }: Plan) =>
    Object.keys(first === undefined ? {} : (first.fault["kinds"] ?? kinds));
  const fails = (one: Plan): number => Number(["pause", "compact"].every((kind) => kindsOf(one).includes(kind)));
  const shrunk = await shrunkOn(fails, {
    plan: from,
    check: null,
    sighting: (one) => ({ pinned: pinned(one) }),
  });
  assert.deepEqual(kindsOf(shrunk.plan), ["pause", "compact"]);
});

slowTest(
  "a fault that must not start at 0 has its start time halved, and its phase ends that much earlier",
  async () => {
    const pauseOf = ({ faults }: Plan) => faults.find(({ fault }) => fault.kind === "pause");
    const { plan: small, tried } = await shrunkOn((candidate) => ((pauseOf(candidate)?.atMs ?? 0) > 0 ? 1 : 0));
    assert.equal(pauseOf(small)?.atMs, 1300);
    assert.equal(loadDurationMs(tried.find((one) => pauseOf(one)?.atMs === 5000) as Plan), 5000 + 5000 + 1000);
  },
);

slowTest(
  "a plan that never fails gives null, and one that fails only when its faults are repeated is shrunk",
  async () => {
    assert.equal((await simulateShrinking(() => 0, { plan })).shrunk, null);
    const shrunk = await shrunkOn((candidate) => Number(pauses(candidate) > 1));
    assert.deepEqual([shrunk.before, shrunk.plan.faults.length], [{ failed: 0, runs: 20 }, 2]);
  },
);

test("the limits on runs and on time leave room to confirm the best plan so far", async () => {
  const byRuns = await shrunkOn(isHurt, { runsMax: 20 });
  assert.deepEqual([byRuns.runs, byRuns.stoppedBy], [20, "the limit of 20 runs was reached"]);
  const byTime = await shrunkOn(isHurt, { budgetMs: 9 * 60_000 });
  assert.equal(byTime.stoppedBy, "the time ran out");
  assert.ok(byTime.context.clockMs < 10 * 60_000);
  for (const { plan: small, after } of [byRuns, byTime])
    assert.ok(small.faults.length === 1 && after !== null && after.failed > 0);
  assert.match(byTime.context.logged[1] ?? "", /^step 1 of 13, .* \(17 lines, .* of load; run 2, at most 7 min left\)/);
});

test("an interrupt ends the search with the last plan that failed, and its run is not counted", async () => {
  let runs = 0;
  const shrunk = await shrunkOn((candidate, context) => {
    if (++runs === 8) context.interruption.by = "SIGINT";
    return runs < 8 ? isHurt(candidate) : 0;
  });
  assert.deepEqual([shrunk.runs, shrunk.after, shrunk.stoppedBy], [8, null, "the search was stopped early"]);
  assert.equal(isHurt(shrunk.plan), 1);
});

slowTest("applications and their instances are reduced, and so is an idle phase", async () => {
  const apps = "apps: [{ name: other, command: [a] }, { name: worker, command: [b], count: 5 }]";
  const faults = "faults: [{ kill: { app: other, member: random }, phase: p, at: 1s, duration: 1s }]";
  const from = planOf(`${apps}\nphases: [{ name: p, duration: 30s }]\n${faults}`);
  const fails = ({ apps = [] }: Plan): number => Number(apps.some(({ name, count }) => name === "worker" && count > 1));
  const { plan: small } = await shrunkOn(fails, { plan: from, check: null });
  const left = small.apps?.map(({ name, count }) => `${count} of ${name}`);
  assert.deepEqual([left, small.faults, loadDurationMs(small)], [["2 of worker"], [], 1000]);
});

const COUNTER = `apps: [{ name: feeder, command: [a], count: 2 }, { name: counter, command: [b], count: 3, verify: [c] }]
phases: [{ name: p, duration: 20s }, { name: rest, duration: 10s }]
faults:
  - { pause: { app: counter, member: random }, phase: p, at: 1s, duration: 1s }
  - { lose-response: { app: counter }, phase: p, at: 5s, duration: 3s }`;
const losesResponse = ({ faults }: Plan): boolean => faults.some(({ fault }) => fault.kind === "lose-response");

slowTest(
  "a failure of verify keeps the applications and their time, without which a correct one fails too",
  async () => {
    const from = planOf(COUNTER);
    const isUnfinished = (tried: Plan): boolean =>
      loadDurationMs(tried) < 30_000 || tried.apps?.map(({ count }) => count).join() !== "2,3";
    const fails = (tried: Plan): number => Number(losesResponse(tried) || isUnfinished(tried));
    const { plan: small } = await shrunkOn(fails, { plan: from, check: "app-verify" });
    assert.deepEqual([small.apps, loadDurationMs(small), small.members], [from.apps, 30_000, 1]);
    assert.deepEqual(
      small.faults.map(({ fault, atMs, durationMs }) => [fault.kind, atMs, durationMs]),
      [["lose-response", 0, 500]],
    );
  },
);

slowTest("another failure gets a shorter plan, which keeps the count and does not check verify", async () => {
  const fails = (tried: Plan): number => Number(losesResponse(tried));
  const { plan: small } = await shrunkOn(fails, { plan: planOf(COUNTER), check: "app-exits" });
  assert.deepEqual([small.apps?.map(({ count }) => count), loadDurationMs(small)], [[3], 1500]);
  assert.deepEqual(
    small.checks.filter((name) => name.startsWith("app-")),
    ["app-exits"],
  );
});

test("the progress names the faults that the search tries to drop", async () => {
  const log = (await shrunkOn(isHurt)).context.logged.join("\n");
  assert.match(log, /kinds of fault .*: without partition, kill: accepted/);
  assert.match(log, /phases .*: without warm-up: accepted/);
});

test("the progress names settings and the faults that a cut drops, and gives times their unit", async () => {
  const moment = { phase: "steady", afterMs: 15_200, faults: plan.faults.slice(0, 3).map(({ name }) => name) };
  const log = (await shrunkOn(isHurt, { seen: { moment, pinned: plan } })).context.logged.join("\n");
  assert.match(log, /just after the failure, without partition-leader, kill-leader: accepted/);
  assert.match(log, /without flags\.election-timeout: rejected/);
  assert.match(log, /duration of pause-leader reduced to 0\.5 s: rejected/);
});
