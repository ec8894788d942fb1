/** Holds the age of the oldest put that a member's watchers lack against histories in which it is known. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Operations } from "../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import { Backlog } from "../../../src/harness/metrics/backlog.ts";
import { SamplesAccumulator } from "../../../src/harness/metrics/samples.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { deliveryPlots } from "../../../src/harness/report/run/panels/plots.ts";
import { watchPlots } from "../../../src/harness/report/run/request-plots.ts";

const S = 1e9;
const PLAN_TEXT = "phases: [{ name: steady, open: { ratePerSecond: 1 }, duration: 40s, mix: { put: 1 } }]";
const { phases } = parsePlan(`name: p\n${PLAN_TEXT}`, "p", () => 1, BUILT_IN);

function put(second: number, revision: number, key = "a") {
  const atNs = second * S;
  const times = { atNs, intendedNs: atNs - 1, startNs: atNs - 1, endNs: atNs };
  const request = { kind: "put", key, value: `${revision}` };
  const outcome = { kind: "ok", response: { kind: "put", revision } };
  return { type: "operation", id: revision, client: 0, member: "n1", phase: "steady", request, outcome, ...times };
}

function event(second: number, revision: number, fields = {}) {
  const content = { kind: "put", key: "a", value: `${revision}`, revision, version: 1 };
  return { type: "event", watcher: 0, member: "n1", atNs: second * S, ...content, ...fields };
}

function opened(second: number, revision: number, fields = {}) {
  return { type: "watcher", watcher: 0, member: "n1", atNs: second * S, what: "opened", revision, ...fields };
}

function timelineOf(records, segmentNs = 40 * S) {
  const events = [
    { atNs: 0, kind: "phase-started", phase: "steady" },
    ...records.filter(({ type }) => type === undefined),
    { atNs: 40 * S, kind: "phase-ended", phase: "steady" },
  ];
  const accumulator = new SamplesAccumulator({ phases, watcherCount: 2 });
  for (let untilNs = segmentNs; untilNs <= 40 * S; untilNs += segmentNs) {
    const own = records.filter(({ atNs }) => atNs >= untilNs - segmentNs && atNs < untilNs);
    const ofType = (wanted: string) => own.filter(({ type }) => type === wanted);
    const operations = Operations.of(ofType("operation"));
    const watchEvents = WatchEvents.of(ofType("event"), operations.texts);
    accumulator.add({ operations, watchEvents, watchers: ofType("watcher"), events, untilNs });
  }
  return accumulator.samples({ environment: {}, unsent: 0, cpu: [], events, durationNs: 40 * S }).timeline;
}

/** `expected` has the age in seconds at some seconds of the run, which must be the same whole and in segments. */
function assertAges(records, expected: Record<number, number | undefined>, member = "n1"): void {
  for (const segmentNs of [40 * S, 4 * S]) {
    const { buckets } = timelineOf(records, segmentNs);
    const ages = Object.keys(expected).map((second) => {
      const { behindNs } = buckets.find(({ endNs }) => endNs === Number(second) * S).watch[member];
      return [second, behindNs && behindNs / S];
    });
    assert.deepEqual(Object.fromEntries(ages), expected);
  }
}

const TWO_PUTS = [opened(0, 2), put(5, 2), put(10, 3)];

test("the lag rises until the oldest put arrives, and for good if it never does", () => {
  assertAges([...TWO_PUTS, event(20, 2), event(25, 3)], { 5: 0, 6: 1, 20: 15, 21: 11, 25: 15, 26: 0 });
  assertAges([...TWO_PUTS, opened(3, 1, { what: "closed" })], { 5: 0, 40: 35 });
});

test("a put counts from its acknowledgement, in whichever order or segment that came", () => {
  assertAges([opened(0, 2), put(5, 3), put(9, 2), event(12, 2), event(13, 3)], { 8: 3, 12: 7, 13: 8, 14: 0 });
  assertAges([opened(0, 2), event(3, 2), put(9, 2)], { 4: 0, 10: 0 });
  assertAges([opened(0, 2), event(7, 2), { ...put(5, 2), atNs: 9 * S }], { 7: 2, 8: 0 });
  assertAges([...TWO_PUTS, { ...put(2, 9), outcome: { kind: "unknown", reason: "lost" } }], { 4: 0, 6: 1 });
});

test("a member is as far behind as its slowest watcher, on the keys which that watches", () => {
  const narrow = opened(0, 2, { watcher: 1, selects: { from: "b", to: "c", kinds: "all" } });
  const ofWorkload = opened(0, 2, { watcher: 2 });
  const puts = [put(5, 2, "a"), put(6, 3, "c"), put(10, 4, "b")];
  assertAges([opened(0, 2), narrow, ofWorkload, ...puts, event(5, 2), event(6, 3), event(10, 4)], { 9: 0, 13: 3 });
});

test("a new watch waits neither for revisions that it skips nor for those that it replays", () => {
  assertAges([...TWO_PUTS, opened(15, 2), opened(20, 3)], { 20: 15, 21: 11 });
  assertAges([...TWO_PUTS, event(5, 2), event(10, 3), opened(11, 2), event(14, 2)], { 12: 0, 15: 0 });
});

test("a watcher takes its lag to its next member", () => {
  const records = [...TWO_PUTS, opened(20, 2, { member: "n4" })];
  assertAges(records, { 20: 15, 21: undefined });
  assertAges(records, { 20: undefined, 21: 16 }, "n4");
});

test("a restore ends the wait for lost puts, and their revisions count anew", () => {
  const restored = { kind: "cluster-restored", atNs: 14 * S, revision: 1 };
  const records = [...TWO_PUTS, event(5, 2), restored, opened(15, 2), put(18, 2), event(22, 2)];
  assertAges(records, { 14: 4, 15: 0, 22: 4, 23: 0 });
});

test("a backlog that never drains stays small, and exact to 1 %", () => {
  const backlog = new Backlog();
  const end = 100_000;
  for (let first = 1; first < end; first += 1000) {
    backlog.add(Array.from({ length: 1000 }, (_, i) => ({ revision: first + i, acknowledgedNs: (first + i) * S })));
    backlog.release(0, (first + 999) * S);
  }
  assert.ok(backlog.length < 2000, `${backlog.length} entries`);
  assert.equal(backlog.oldestAfter(0), S);
  for (let revision = 1; revision < end; revision += 97) {
    const ratio = (end - backlog.oldestAfter(revision - 1) / S) / (end - revision);
    assert.ok(ratio >= 1 && ratio <= 1.01, `${ratio} at ${revision}`);
  }
});

test("both charts peak at the delivery, and those of an earlier release at the put", () => {
  const timeline = timelineOf([opened(0, 2), put(5, 2), event(20, 2)]);
  const earlier = JSON.parse(JSON.stringify(timeline, (key, value) => (key === "behindNs" ? undefined : value)));
  const peaksOf = (charted) =>
    [watchPlots(charted).lag, deliveryPlots(charted, [{ members: ["n1"] }])[1]].map(({ series }) => {
      const [[atNs]] = series[0].points.toSorted((a, b) => b[1] - a[1]);
      return Math.ceil(atNs / S);
    });
  assert.deepEqual(peaksOf(timeline), [20, 20]);
  assert.deepEqual(peaksOf(earlier), [5, 5]);
});
