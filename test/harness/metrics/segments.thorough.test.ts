/** Metrics that are accumulated from segments, and the report of a day. test/bench/week.ts simulates a week. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { sum } from "../../../src/base/sum.ts";
import { disruptionsOf } from "../../../src/harness/checks/liveness/disruptions.ts";
import { measuredIntervals } from "../../../src/harness/metrics/intervals.ts";
import type { Disturbances } from "../../../src/harness/metrics/run-tallies.ts";
import { SamplesAccumulator } from "../../../src/harness/metrics/samples.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import { writeInterimReport } from "../../../src/harness/report/run/write.ts";
import { samplesSettingsOf } from "../../../src/harness/run/evaluate/samples.ts";
import { writeServer } from "../../../src/harness/stored/run-files.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { partitionedRun, writeRun } from "../report/partitioned-run.ts";
import { SimulatedSoak } from "./simulated-soak.ts";

const SECOND = 1e9;
const SOAK = new SimulatedSoak("15m");
const FACTS = { ...SOAK.facts(), ...disturbancesOf(SOAK.events), environment: {}, server: undefined };

function disturbancesOf(events: readonly RunEvent[]): Disturbances {
  const { spans } = disruptionsOf(events, ["n1", "n2", "n3"], SOAK.plan.faults, 10 * SECOND);
  return { disrupted: spans.spans, stalled: [{ startNs: 200 * SECOND, endNs: 230 * SECOND }] };
}

/** Adds a segment with the disturbances that were known at its end. */
function add(accumulator: SamplesAccumulator, segment: object): void {
  accumulator.add({ ...segment, ...disturbancesOf(segment.events) });
}

function accumulated(segments: Iterable<object>, { plan } = SOAK): SamplesAccumulator {
  const accumulator = new SamplesAccumulator(samplesSettingsOf(plan));
  for (const segment of segments) add(accumulator, segment);
  return accumulator;
}

test("segments give the metrics of the whole history, and charts with the same requests", () => {
  // The width of the charts' buckets depends on when it was chosen.
  const comparable = ({ timeline: { buckets }, series, bucketNs: _width, ...metrics }) => ({
    ...metrics,
    charted: sum(series.map(({ ok }) => ok)),
    errors: sum(buckets.flatMap(({ errors }) => errors)),
    heat: sum(buckets.flatMap(({ latencies }) => latencies)),
    completed: sum(buckets.map(({ completed }) => completed.classes.put.ok)),
    delivered: sum(buckets.map(({ watch }) => watch.n1.ok)),
    coveredNs: sum(buckets.map(({ startNs, endNs }) => endNs - startNs)),
  });
  const whole = accumulated(SOAK.segments(10, SOAK.durationNs)).samples(FACTS);
  assert.ok(whole.recoveryNs > 0);
  assert.equal(whole.healthy.stalledNs, 30 * SECOND);
  const samples = accumulated(SOAK.segments(10, 4 * SECOND)).samples(FACTS);
  assert.deepEqual(comparable(samples), comparable(whole));
  assert.ok(samples.timeline.buckets.length <= 360);
});

test("the outage or the idle gap of a recurring interval is the longest gap of any occurrence, up to a fault", () => {
  const [{ operations }] = SOAK.segments(10, SOAK.durationNs);
  const endsNs = Array.from({ length: operations.length }, (_, row) => operations.record(row))
    .filter(({ member, outcome }) => member === "n3" && outcome.kind === "ok")
    .map(({ endNs }) => endNs)
    .sort((a, b) => a - b);
  const gaps = [...endsNs, SOAK.durationNs].map((toNs, i) => ({ fromNs: endsNs[i - 1] ?? 0, toNs }));
  const intervals = measuredIntervals(SOAK.plan.phases, SOAK.events, SOAK.durationNs);
  const { stretches } = accumulated(SOAK.segments(10, 30 * SECOND)).samples(FACTS);
  assert.equal(stretches.length, 7);
  for (const { name, places } of stretches) {
    const own = intervals.filter((interval) => interval.name === name);
    const overlapping = own.flatMap(({ startNs, endNs }) => {
      const endsAtFault = SOAK.events.some(({ kind, atNs }) => kind === "fault-injected" && atNs === endNs);
      return gaps
        .filter(({ fromNs, toNs }) => fromNs < endNs && toNs > startNs)
        .map(({ fromNs, toNs }) => ({ fromNs, toNs: endsAtFault ? Math.min(toNs, endNs) : toNs }));
    });
    const longestNs = places[2].idleGapsNs?.requests ?? places[2].outageNs;
    assert.equal(longestNs, Math.max(...overlapping.map(({ fromNs, toNs }) => toNs - fromNs)), name);
  }
});

test("interim samples cover what has been counted, and do not change the final ones", () => {
  const segments = [...SOAK.segments(10, 30 * SECOND)];
  const accumulator = accumulated([]);
  for (const [i, segment] of segments.entries()) {
    add(accumulator, segment);
    if (![0, 2, 12].includes(i)) continue;
    const { durationNs, total } = accumulator.interim({ ...FACTS, events: segment.events });
    assert.equal(durationNs, i * 30 * SECOND);
    assert.ok(Math.abs(total.requests.ok + total.requests.unknown - i * 300) <= 10, "but for those in flight");
    assert.ok((total.outageNs ?? 0) < 2 * SECOND);
  }
  assert.deepEqual(accumulator.samples(FACTS), accumulated(segments).samples(FACTS));
});

test("an event whose put has been released counts with a lower bound of its latency", () => {
  const deliveries = (segmentNs: number) =>
    accumulated(SOAK.segments(1, segmentNs, 400 * SECOND)).samples(FACTS).total.watchDelivery;
  const { count, p50Ns, maxNs } = deliveries(30 * SECOND);
  assert.equal(count, deliveries(SOAK.durationNs).count);
  assert.ok(p50Ns >= 120 * SECOND && maxNs <= 400 * SECOND);
});

test("the faults of a long nemesis share their intervals' names, and a later fault keeps its own", () => {
  const names = [...Array.from({ length: 1000 }, (_, i) => `nemesis-${i + 1}-kill`), "pause"];
  const events = [
    { atNs: 0, kind: "phase-started", phase: "steady" },
    { atNs: 0, kind: "fault-injected", fault: "nemesis", members: [] },
    ...names.flatMap((fault, i) => [
      { atNs: 2 * i + 1, kind: "fault-injected", fault, members: [] },
      { atNs: 2 * i + 2, kind: "fault-healed", fault },
    ]),
  ];
  const distinct = new Set(measuredIntervals(SOAK.plan.phases, events, SECOND).map(({ name }) => name));
  assert.deepEqual([...distinct].slice(-3), ["nemesis+nemesis-299-kill", "nemesis+later-faults", "nemesis+pause"]);
});

test("the report of a day with 864 faults and a crash is abridged, and shows the crash and a leak", async (t) => {
  const folder = temporaryFolder(t);
  const day = new SimulatedSoak("24h");
  const example = partitionedRun([]);
  const facts = { ...example.samples, ...day.facts() };
  const samples = accumulated(day.segments(0.05, day.durationNs / 4), day).samples(facts);
  const crash = {
    atNs: day.durationNs / 2,
    kind: "member-exited",
    member: "n2",
    code: 2,
    signal: null,
    planned: false,
    crashed: true,
  };
  const events = [...day.events, crash].sort((a, b) => a.atNs - b.atNs);
  await writeRun(folder, { plan: day.plan, events, samples, verdict: example.verdict });
  writeServer(folder, facts.server);
  writeInterimReport(folder, example.verdict);
  const page = readFileSync(join(folder, "report.html"), "utf8");
  assert.ok(Buffer.byteLength(page) < 2e6, `${Buffer.byteLength(page)} bytes`);
  for (const text of [
    /had not ended/,
    /288 × 5\.00 s/,
    /<b>\+(1\.[89]|2\.[01])\d MB\/h/,
    /1,500 of 2,\d+ events/,
    /<td>43200\.000 s/,
    />20 h</,
  ])
    assert.ok(text.test(page), String(text));
});
