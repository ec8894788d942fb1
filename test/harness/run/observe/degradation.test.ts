/** When the load continues after a fault, and which slowdowns are reported, in logical time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Prng } from "../../../../src/base/prng.ts";
import { Operations } from "../../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../../src/harness/history/watch-events.ts";
import { planMetrics } from "../../../../src/harness/metrics/known.ts";
import { recordedDeliveries } from "../../../../src/harness/metrics/latest-latencies.ts";
import { DEADLINE_REASON } from "../../../../src/harness/model/history.ts";
import { measureDegradation } from "../../../../src/harness/run/observe/degradation.ts";
import { slowTest } from "../../../support/effort.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

const S = 1e9;
const MEMBERS = ["n1", "n2", "n3"];
const DEADLINE_MS = 2000;
const PHASE = { name: "p", loop: { kind: "open" }, durationMs: 10_000, mix: { put: 9, delete: 1 }, measured: true };
/** The second by which the watchers have caught up and the probe has ended. */
const CONTINUED_AT = 50;
const PLAN = {
  members: 3,
  clients: { watchersPerMember: 1 },
  phases: [PHASE],
  faults: [{ name: "cut", fault: { kind: "partition" }, phase: "p", atMs: 3000, durationMs: 2000 }],
};
const THRESHOLDS = { thresholds: ["request.run.degradation < 300ms"] };
/** The result of a run that was neither continued nor warned about. */
const quiet = (riseMs) => ({ continuedNs: 0, slowdowns: [], degradationNs: riseMs * 1e6 });

/** The operations and watch events of these requests. */
function recordsOf(requests) {
  const operations = new Operations();
  const watchEvents = new WatchEvents(operations.texts);
  for (const { id, kind, member, phase, ms, lagsMs } of requests) {
    const response = { kind, revision: id + 2, deleted: 1 };
    const outcome = ms < DEADLINE_MS ? { kind: "ok", response } : { kind: "unknown", reason: DEADLINE_REASON };
    const times = { intendedNs: id * 1e7, startNs: id * 1e7, endNs: id * 1e7 + ms * 1e6 };
    operations.add({ id, client: 0, member, phase, request: { kind, key: "k", value: "v" }, ...times, outcome });
    for (const [watcher, lagMs] of lagsMs.entries()) {
      const atNs = times.endNs + lagMs * 1e6;
      const event = { kind, key: 0, value: 0, revision: id + 2, version: 1 };
      watchEvents.write(watcher, operations.texts.members.code(MEMBERS[watcher]), atNs, event);
    }
  }
  return { operations, watchEvents };
}

/**
 * 100 requests a second for 10 s. They take 5 ms until the fault at 3 s, and then `latencyMs`, unless null. With
 * `lagMs`, each member has a watcher, which after the fault gets each event that long after the response.
 */
async function measure(latencyMs, { plan = {}, healed = 5, isTrial = false, lagMs = null } = {}) {
  const clock = new ManualClock();
  const requestsOf = (fromSecond: number, seconds: number) =>
    Array.from({ length: seconds * 100 }, (_, i) => {
      const id = fromSecond * 100 + i;
      const second = Math.floor(id / 100);
      const phase = second >= 5 && second < 10 ? (plan.phases?.at(-1).name ?? "p") : "p";
      const request = { id, second, phase, kind: id % 10 === 0 ? "delete" : "put", member: MEMBERS[id % 3] };
      const lagsMs = lagMs === null ? [] : MEMBERS.map((member) => (second < 3 ? 0 : lagMs({ second, member })));
      return { ...request, ms: second < 3 ? 5 : latencyMs(request), lagsMs };
    }).filter(({ ms }) => ms !== null);
  const recorder = recordsOf(requestsOf(0, 10));
  clock.advance(CONTINUED_AT * 1000);
  const continueLoad = async ({ loop }, observe) => {
    assert.equal(Math.round(loop.ratePerSecond), 100);
    const requests = requestsOf(CONTINUED_AT, 20);
    const { operations, watchEvents } = recordsOf(requests);
    // The table shows only what has started, and what has not ended yet is in flight.
    Object.defineProperty(operations, "length", {
      get: () => requests.filter(({ id }) => id * 10 < clock.nowMs).length,
    });
    operations.isOpen = (row) => operations.endNs.get(row) > clock.nowMs * 1e6;
    const observing = observe(operations, [...recordedDeliveries(watchEvents, MEMBERS.length)]);
    for (await setImmediate(); clock.hasTimers; await setImmediate()) clock.advance(1000);
    await observing;
  };
  const events = [
    { atNs: 3 * S, kind: "fault-injected" },
    ...(healed === null ? [] : [{ atNs: healed * S, kind: "fault-healed" }]),
  ];
  const journal = { events, nowNs: () => clock.nowMs * 1e6, note() {} };
  const context = { plan: { ...PLAN, ...plan }, journal, clock, recoveryMs: 20_000, isTrial };
  return await measureDegradation(context, { recorder, continueLoad }, MEMBERS);
}

test("the noise of a busy host does not continue the load", async () => {
  assert.deepEqual(await measure(() => 115), quiet(110));
  assert.deepEqual(await measure(({ second }) => (second === 9 ? 900 : 5)), quiet(0));
});

test("the load continues only until its latency falls", async () => {
  assert.deepEqual(await measure(({ second }) => (second < CONTINUED_AT + 4 ? 605 : 5)), {
    ...quiet(0),
    continuedNs: 6 * S,
  });
});

test("a rare class or one member that stays slow is reported after the recovery time", async () => {
  const lasting = (subject, ms) => ({
    continuedNs: 20 * S,
    degradationNs: (ms - 5) * 1e6,
    slowdowns: [{ subject, beforeNs: 5e6, afterNs: ms * 1e6 }],
  });
  assert.deepEqual(await measure(({ kind }) => (kind === "delete" ? 116 : 5)), lasting("delete", 116));
  assert.deepEqual(await measure(({ member }) => (member === "n2" ? DEADLINE_MS : 5)), lasting("n2", DEADLINE_MS));
});

test("a slowdown stands if the continued load has too few samples, unless those are fast", async () => {
  const withOneMoreDelete = (laterMs) =>
    measure(({ second, kind, id }) => {
      if (kind === "put") return 5;
      if (second < 10) return 605;
      return id === (CONTINUED_AT + 5) * 100 ? laterMs : null;
    });
  for (const laterMs of [605, null])
    assert.deepEqual((await withOneMoreDelete(laterMs))?.slowdowns, [
      { subject: "delete", beforeNs: 5e6, afterNs: 605e6 },
    ]);
  assert.equal(await withOneMoreDelete(5), null);
});

test("a class that stays slow on only some members is reported", async () => {
  const { slowdowns } = await measure(({ kind, member }) => (kind === "delete" && member !== "n3" ? 605 : 5));
  assert.deepEqual(slowdowns.map(({ subject }) => subject).sort(), ["delete on n1", "delete on n2"]);
});

test("a leader in another site explains three round trips, and no more", async () => {
  const plan = { topology: { rttMs: 10, links: { "east/west": 100 } } };
  assert.deepEqual(await measure(() => 415, { plan }), quiet(110));
  assert.equal((await measure(() => 416, { plan })).slowdowns.length, 5);
});

slowTest("if three requests in five stay 900 ms slower, that is the degradation, in any order", async () => {
  for (let seed = 1; seed <= 5; seed++)
    for (const plan of [{}, THRESHOLDS]) {
      const prng = new Prng(seed);
      const { degradationNs } = await measure(() => (prng.float() < 0.6 ? 905 : 5), { plan });
      assert.equal(degradationNs, 900e6, `seed ${seed}`);
    }
  assert.deepEqual(await measure(({ id }) => (id % 5 === 1 ? 905 : 5), { plan: THRESHOLDS }), quiet(0));
});

test("a rise without a warning continues the load only while it misses a threshold", async () => {
  const plan = { thresholds: ["request.run.degradation < 50ms"] };
  assert.deepEqual(await measure(() => 54, { plan }), quiet(49));
  assert.deepEqual(await measure(() => 55, { plan }), { ...quiet(50), continuedNs: 20 * S });
  assert.deepEqual(await measure(({ second }) => (second < 10 ? 55 : 6), { plan }), { ...quiet(1), continuedNs: S });
});

test("watches that stay late are a slowdown, even if they deliver nothing of the continued load", async () => {
  for (const ms of [8000, 30_000])
    assert.deepEqual(await measure(() => 5, { lagMs: ({ member }) => (member === "n2" ? ms : 0) }), {
      continuedNs: 20 * S,
      slowdowns: [{ subject: "watch delivery on n2", beforeNs: 5e6, afterNs: (5 + ms) * 1e6 }],
      degradationNs: ms * 1e6,
    });
});

test("watches that catch up, or that replay the history by design, are no degradation", async () => {
  const lagMs = ({ second }) => (second < 10 ? 8000 : 0);
  assert.deepEqual(await measure(() => 5, { lagMs }), { ...quiet(0), continuedNs: S });
  const plan = { clients: { watchersPerMember: 1, watchFrom: "oldest" } };
  assert.deepEqual(await measure(() => 5, { lagMs: () => 8000, plan }), quiet(0));
});

test("a later phase with another load neither causes a rise nor hides one", async () => {
  const plan = { phases: [PHASE, { ...PHASE, name: "other", loop: { kind: "closed" } }] };
  const riseNs = async (slowPhase) =>
    (await measure(({ phase }) => (phase === slowPhase ? 85 : 5), { plan })).degradationNs;
  assert.deepEqual([await riseNs("other"), await riseNs("p")], [0, 80e6]);
});

test("a trial, or a load that ends with its fault, is continued only for a threshold", async () => {
  for (const options of [{ isTrial: true }, { healed: 10 }]) {
    assert.equal(await measure(() => 605, options), null);
    assert.equal((await measure(() => 605, { ...options, plan: THRESHOLDS })).slowdowns.length, 5);
  }
});

test("degradation needs load before the first fault, and a heal", async () => {
  assert.equal(await measure(() => 605, { healed: null, plan: THRESHOLDS }), null);
  const hasMetric = (faults) => planMetrics({ ...PLAN, faults }).has("request.run.degradation");
  assert.deepEqual([PLAN.faults, [], [{ ...PLAN.faults[0], atMs: 0 }]].map(hasMetric), [true, false, false]);
});
