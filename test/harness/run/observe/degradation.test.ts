/** When the load continues after a fault, and which slowdowns are reported, in logical time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Operations } from "../../../../src/harness/history/operations.ts";
import { planMetrics } from "../../../../src/harness/metrics/known.ts";
import { DEADLINE_REASON } from "../../../../src/harness/model/history.ts";
import { measureDegradation } from "../../../../src/harness/run/observe/degradation.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

const S = 1e9;
const MEMBERS = ["n1", "n2", "n3"];
const DEADLINE_MS = 2000;
const PHASE = { name: "p", loop: { kind: "open" }, durationMs: 10_000, mix: { put: 9, delete: 1 }, measured: true };
const PLAN = { phases: [PHASE], faults: [{ name: "cut", phase: "p", atMs: 3000, durationMs: 2000 }] };
const THRESHOLDS = { thresholds: ["request.run.degradation < 300ms"] };
const HEALTHY = { continuedNs: 0, slowdowns: [] };

/** 100 requests a second for 10 s. They take 5 ms until the fault at 3 s, and then `latencyMs`, unless null. */
async function measure(latencyMs, { plan = {}, healed = 5, isTrial = false } = {}) {
  const clock = new ManualClock();
  const addSecond = (operations: Operations, second: number): void => {
    for (let id = second * 100; id < (second + 1) * 100; id++) {
      const kind = id % 10 === 0 ? "delete" : "put";
      const member = MEMBERS[id % 3];
      const ms = second < 3 ? 5 : latencyMs({ second, kind, member, id });
      if (ms === null) continue;
      const response = { kind, revision: id + 2, deleted: 1 };
      const outcome = ms < DEADLINE_MS ? { kind: "ok", response } : { kind: "unknown", reason: DEADLINE_REASON };
      const times = { intendedNs: id * 1e7, startNs: id * 1e7, endNs: id * 1e7 + ms * 1e6 };
      operations.add({ id, client: 0, member, phase: "p", request: { kind, key: "k", value: "v" }, ...times, outcome });
    }
  };
  const operations = new Operations();
  for (let second = 0; second < 10; second++) addSecond(operations, second);
  clock.advance(10_000);
  const continueLoad = async ({ loop }, watch) => {
    assert.equal(Math.round(loop.ratePerSecond), 100);
    const continued = new Operations();
    const watching = watch(continued);
    for (await setImmediate(); clock.hasTimers; await setImmediate()) {
      addSecond(continued, clock.nowMs / 1000);
      clock.advance(1000);
    }
    await watching;
  };
  const events = [
    { atNs: 3 * S, kind: "fault-injected" },
    ...(healed === null ? [] : [{ atNs: healed * S, kind: "fault-healed" }]),
  ];
  const journal = { events, nowNs: () => clock.nowMs * 1e6, note() {} };
  const context = { plan: { ...PLAN, ...plan }, journal, clock, recoveryMs: 20_000, isTrial };
  return await measureDegradation(context, { recorder: { operations }, continueLoad }, MEMBERS);
}

test("the noise of a busy host does not continue the load", async () => {
  assert.deepEqual(await measure(() => 115), HEALTHY);
  assert.deepEqual(await measure(({ second }) => (second === 9 ? 900 : 5)), HEALTHY);
});

test("the load continues only until its latency falls", async () => {
  assert.deepEqual(await measure(({ second }) => (second < 14 ? 605 : 5)), { continuedNs: 5 * S, slowdowns: [] });
});

test("a rare class or one member that stays slow is reported after the recovery time", async () => {
  const lasting = (subject, ms) => ({
    continuedNs: 20 * S,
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
      return id === 1500 ? laterMs : null;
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
  assert.deepEqual(await measure(() => 415, { plan }), HEALTHY);
  assert.equal((await measure(() => 416, { plan })).slowdowns.length, 5);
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
