/** Computing samples, metrics and latency thresholds from a history. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { BenchResult } from "../../../src/harness/bench/compare/bench.ts";
import { pairedMetrics } from "../../../src/harness/bench/compare/metrics.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import { knownMetrics } from "../../../src/harness/metrics/known.ts";
import { metricsOf, withTimeouts } from "../../../src/harness/metrics/metrics.ts";
import { type SamplesInput, samplesOf as samplesOfTables } from "../../../src/harness/metrics/samples.ts";
import { evaluateRunThresholds, percentilesIn, readThresholds } from "../../../src/harness/metrics/thresholds.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import {
  DEADLINE_REASON,
  type HistoryRecord,
  type OperationOutcome,
  type OperationRequest,
} from "../../../src/harness/model/history.ts";
import { IDLE, type Phase, type Plan } from "../../../src/harness/model/plan.ts";
import type { Samples, TimeBucket } from "../../../src/harness/model/samples.ts";
import type { Verdict } from "../../../src/harness/model/verdict.ts";
import { metricsSections } from "../../../src/harness/report/ci/run-result.ts";
import { sectionsMarkdown } from "../../../src/harness/report/document/markdown.ts";
import { comparedRows } from "../../../src/harness/report/pair/metrics.ts";
import type { RunPair } from "../../../src/harness/report/pair/runs.ts";
import { comparisonTexts } from "../../../src/harness/report/text/comparison.ts";
import { indicativeText } from "../../../src/harness/report/text/indicative.ts";
import { worstPlaceTexts } from "../../../src/harness/report/text/places.ts";

function samplesOf(given: SamplesInput, records: readonly HistoryRecord[]): Samples {
  const operations = Operations.of(records.filter((record) => record.type === "operation"));
  const events = records.filter((record) => record.type === "event");
  return samplesOfTables(given, operations, WatchEvents.of(events, operations.texts));
}

const SECOND = 1e9;
const MS = 1e6;

const steady: Phase = {
  name: "steady",
  loop: { kind: "open", ratePerSecond: 100, arrivals: "even" },
  durationMs: 10_000,
  mix: { put: 1, "get-linearizable": 1 },
  measured: true,
};
const most: Phase = {
  name: "most",
  loop: { kind: "closed", concurrency: 8 },
  durationMs: 2000,
  mix: { "get-serializable": 1 },
  measured: true,
};
const warmUp: Phase = { ...steady, name: "warm-up", measured: false };

/** The phases run at 0-2 s ("most"), 2-4 s ("warm-up") and 4-14 s ("steady"). */
const PHASE_EVENTS: readonly RunEvent[] = [
  { atNs: 0, kind: "phase-started", phase: "most" },
  { atNs: 2 * SECOND, kind: "phase-ended", phase: "most" },
  { atNs: 2 * SECOND, kind: "phase-started", phase: "warm-up" },
  { atNs: 4 * SECOND, kind: "phase-ended", phase: "warm-up" },
  { atNs: 4 * SECOND, kind: "phase-started", phase: "steady" },
  { atNs: 14 * SECOND, kind: "phase-ended", phase: "steady" },
];
const FAULT: readonly RunEvent[] = [
  { atNs: 7 * SECOND, kind: "fault-injected", fault: "f1", members: ["n1"], description: "cut" },
  { atNs: 9 * SECOND, kind: "fault-healed", fault: "f1" },
];

function input(events: readonly RunEvent[], changes: Partial<SamplesInput> = {}): SamplesInput {
  return {
    run: "r",
    command: "faultline run plan.yaml --seed 1",
    startedAt: "2026-01-01T00:00:00Z",
    durationNs: 15 * SECOND,
    environment: {
      faultlineVersion: "0",
      target: "ts",
      proxy: "embedded",
      node: "20",
      platform: "linux",
      cpu: "one",
      cores: 2,
      filesystem: "ext4",
      fsyncP99Ns: null,
    },
    unsent: 3,
    phases: [most, warmUp, steady],
    events: [...PHASE_EVENTS, ...events].sort((a, b) => a.atNs - b.atNs),
    cpu: [
      { atNs: 0, members: { n1: 1, n2: 2 }, clientMicros: 500 },
      { atNs: 2 * SECOND, members: { n1: 1.0004, n2: 2.0006 }, clientMicros: 700 },
    ],
    ...changes,
  };
}

let nextId = 0;
function operation(
  phase: string,
  intendedNs: number,
  latencyNs: number,
  request: OperationRequest,
  outcome: OperationOutcome["kind"] | "timeout" = "ok",
  lagNs = 0,
): HistoryRecord {
  const response =
    request.kind === "get"
      ? ({ kind: "get", revision: 2, kv: null } as const)
      : request.kind === "put"
        ? ({ kind: "put", revision: 2 } as const)
        : ({ kind: "delete", revision: 2, deleted: 1 } as const);
  return {
    type: "operation",
    id: nextId++,
    client: 0,
    member: "n1",
    phase,
    request,
    intendedNs,
    startNs: intendedNs + lagNs,
    endNs: intendedNs + latencyNs,
    outcome:
      outcome === "ok"
        ? { kind: "ok", response }
        : outcome === "timeout"
          ? { kind: "unknown", reason: DEADLINE_REASON }
          : { kind: outcome, reason: "why" },
  };
}
const get = (serializable: boolean): OperationRequest => ({ kind: "get", key: "a", serializable });
const put = (value: string): OperationRequest => ({ kind: "put", key: "a", value });

/** A put every 100 ms from 4 s to 14 s. Each succeeds after 1 ms, or has an unknown outcome if `isLost`. */
function puts(isLost: (atNs: number) => boolean): HistoryRecord[] {
  return Array.from({ length: 100 }, (_, i) => {
    const atNs = 4 * SECOND + i * 100 * MS;
    return operation("steady", atNs, MS, put(`v${i}`), isLost(atNs) ? "unknown" : "ok");
  });
}

test("operations fall before, during and after the fault by their scheduled start", () => {
  // Scheduled at 6.9 s, and completed just as the fault starts.
  const straggler = operation("steady", 6.9 * SECOND, 100 * MS, get(false));
  const samples = samplesOf(input(FAULT), [...puts(() => false), straggler]);
  assert.deepEqual(
    samples.windows.map(({ name, startNs, endNs }) => [name, startNs / SECOND, endNs / SECOND]),
    [
      ["before", 4, 7],
      ["during", 7, 9],
      ["after", 9, 14],
    ],
  );
  const counts = samples.windows.map(({ classes }) => classes.map((one) => [one.class, one.ok, one.perSecond]));
  assert.deepEqual(counts, [
    [
      ["get-linearizable", 1, 1 / 3],
      ["put", 30, 10],
    ],
    [["put", 20, 10]],
    [["put", 50, 10]],
  ]);
});

test("each interval is one row, and each operation is in exactly one", () => {
  const cut = (atNs: number) => atNs >= 7 * SECOND && atNs < 9 * SECOND;
  const reads = Array.from({ length: 10 }, (_, i) => operation("most", i * 200 * MS, MS, get(true)));
  const readings = [4, 7, 9, 14].map((seconds) => ({
    atNs: seconds * SECOND,
    members: { n1: seconds === 9 ? null : seconds },
    clientMicros: seconds * 1000,
  }));
  const { stretches = [], capacity } = samplesOf(input(FAULT, { cpu: readings }), [...reads, ...puts(cut)]);
  const rows = stretches.map(({ name, phase, loop, startNs, durationNs, classes, outagesNs }) => [
    `${name} of ${phase} (${loop}) ${startNs / SECOND}+${durationNs / SECOND}`,
    classes.map((one) => `${one.class} ${one.ok}/${one.ok + one.failed + one.unknown}`).join(),
    (outagesNs.put ?? 0) / MS,
  ]);
  assert.deepEqual(rows, [
    ["most of most (closed) 0+2", "get-serializable 10/10", 0],
    ["steady of steady (open) 4+3", "put 30/30", 0],
    ["f1 of steady (open) 7+2", "put 0/20", 2100],
    ["after-f1 of steady (open) 9+5", "put 50/50", 2100],
  ]);
  assert.equal(capacity[0]?.classes[0]?.ok, 10);
  // A missing CPU reading at 9 s makes both adjacent intervals unknown. The closed loop has no readings at all.
  assert.deepEqual(
    stretches.map(({ serverCpuMicrosPerOperation: micros }) => micros),
    [null, 1e5, null, null],
  );
  assert.deepEqual(
    stretches.map(({ clientCpuMicrosPerOperation: micros }) => micros),
    [null, 100, null, 100],
  );
});

test("every metric has a unique SUBJECT.INTERVAL.MEASURE name", () => {
  const { stretches = [], ...rest } = samplesOf(
    input(FAULT),
    puts((atNs) => atNs >= 7 * SECOND && atNs < 8 * SECOND),
  );
  const verdict = {
    staleness: [
      { reads: 5, worstNs: 7 },
      { reads: 6, worstNs: 3 },
    ],
    stretchStaleness: [
      { window: "f1", member: "n1", reads: 2, worstNs: 7 },
      { window: "f1", member: "n2", reads: 4, worstNs: 2 },
    ],
  } as unknown as Verdict;
  const metrics = metricsOf({ ...rest, stretches }, verdict);
  const shown = metrics.map(
    ({ name, value, unit, samples, better }) => `${name} ${value} ${unit} ${samples} ${better}`,
  );
  assert.equal(new Set(metrics.map(({ name }) => name)).size, metrics.length);
  for (const line of [
    "put.steady.throughput 10 per-second 30 higher",
    `put.steady.p50 ${MS} ns 30 lower`,
    "put.f1.errors 0.5 share 20 lower",
    `put.f1.outage ${1100 * MS} ns 20 lower`,
    `put.run.outage ${1100 * MS} ns 100 lower`,
    "get-serializable.f1.staleness 7 ns 6 lower",
    "get-serializable.run.staleness 7 ns 11 lower",
  ])
    assert.ok(shown.includes(line), `${line}, in:\n${shown.join("\n")}`);
  // 30 samples are too few for a p99: it is absent, not 0.
  assert.ok(!shown.some((line) => line.startsWith("put.steady.p99 ")));
});

test("without a fault there is one window, and no outage", () => {
  const samples = samplesOf(
    input([]),
    puts(() => false),
  );
  assert.deepEqual(
    samples.windows.map(({ name }) => name),
    ["before"],
  );
  assert.equal(samples.outage, null);
});

test("a fault that is never healed lasts to the end", () => {
  const samples = samplesOf(
    input(FAULT.slice(0, 1)),
    puts(() => false),
  );
  assert.deepEqual(
    samples.windows.map(({ name, endNs }) => [name, endNs / SECOND]),
    [
      ["before", 7],
      ["during", 14],
    ],
  );
});

test("an interrupted phase ends where the run does", () => {
  const events = input([]).events.filter((event) => !(event.kind === "phase-ended" && event.phase === "steady"));
  const samples = samplesOf({ ...input([]), events, durationNs: 6 * SECOND }, []);
  assert.equal(samples.windows[0]?.endNs, 6 * SECOND);
});

test("the outage is the longest gap between acknowledged writes that overlaps or follows the fault", () => {
  const quiet = (from: number, to: number) => (atNs: number) => atNs >= from * SECOND && atNs < to * SECOND;
  const outage = (isLost: (atNs: number) => boolean) => samplesOf(input(FAULT), puts(isLost)).outage;
  // The acknowledgements around the gap are at 6.901 s and 8.501 s.
  assert.deepEqual(outage(quiet(7, 8.5)), { startNs: 6901 * MS, endNs: 8501 * MS });
  // A longer gap that ended before the fault does not count.
  assert.deepEqual(
    outage((atNs) => quiet(4.5, 6.8)(atNs) || quiet(7, 8)(atNs)),
    { startNs: 6901 * MS, endNs: 8001 * MS },
  );
  // If writes never recover, the outage lasts until the phase ends.
  assert.deepEqual(outage(quiet(12, 14)), { startNs: 11_901 * MS, endNs: 14 * SECOND });
  assert.deepEqual(
    outage(() => true),
    { startNs: 4 * SECOND, endNs: 14 * SECOND },
  );
});

test("the idle time between phases is neither an outage nor a dip in the charts", () => {
  const later: Phase = { ...steady, name: "later" };
  const events: readonly RunEvent[] = [
    { atNs: 4 * SECOND, kind: "phase-started", phase: "steady" },
    { atNs: 8.9 * SECOND, kind: "phase-ended", phase: "steady" },
    { atNs: 9.1 * SECOND, kind: "fault-injected", fault: "far", members: ["n1"], description: "further apart" },
    { atNs: 11.1 * SECOND, kind: "phase-started", phase: "later" },
    { atNs: 14 * SECOND, kind: "phase-ended", phase: "later" },
  ];
  const sent = [4, 5, 6, 7, 8, 8.8, 11.1, 12, 13].map((at, i) =>
    operation(at < 9 ? "steady" : "later", at * SECOND, 50 * MS, put(`v${i}`)),
  );
  const failed = [8.88, 12.5].map((at) => operation(at < 9 ? "steady" : "later", at * SECOND, 0, put("x"), "failed"));
  const samples = samplesOf(
    input([], { phases: [steady, later], events }),
    [...sent, ...failed].sort((a, b) => a.startNs - b.startNs),
  );
  // The gap from 8.85 s to 11.15 s has only 50 ms in each phase, so the longest outage is a later, ordinary gap.
  assert.deepEqual(samples.outage, { startNs: 12.05 * SECOND, endNs: 13.05 * SECOND });
  const columns = new Set(samples.series.map(({ atNs }) => atNs / SECOND));
  assert.ok(columns.has(8.5) && columns.has(11.25));
  for (const partial of [8.75, 11]) assert.equal(columns.has(partial), false, `${partial} s`);
});

test("a run without writes has no outage", () => {
  const reads = [operation("steady", 5 * SECOND, MS, get(false))];
  assert.equal(samplesOf(input(FAULT), reads).outage, null);
});

test("percentiles are withheld where there are too few samples", () => {
  const latency = (count: number) => {
    const records = Array.from({ length: count }, (_, i) => operation("steady", 5 * SECOND + i, MS, get(false)));
    return samplesOf(input([]), records).windows[0]?.classes[0]?.latency;
  };
  const withheld = (count: number) => {
    const { p50Ns, p99Ns, p999Ns } = latency(count) ?? assert.fail();
    return [p50Ns, p99Ns, p999Ns].map((value) => value === null);
  };
  assert.deepEqual(withheld(9), [true, true, true]);
  assert.deepEqual(withheld(10), [false, true, true]);
  assert.deepEqual(withheld(999), [false, true, true]);
  assert.deepEqual(withheld(1000), [false, false, true]);
  assert.deepEqual(withheld(9999), [false, false, true]);
  assert.deepEqual(withheld(10_000), [false, false, false]);
  assert.equal(latency(10)?.p50Ns, MS);
});

test("latencies are of successful requests only", () => {
  const records = [
    operation("steady", 5 * SECOND, 2 * SECOND, put("a"), "timeout"),
    operation("steady", 5 * SECOND, 1, put("b"), "failed"),
    operation("steady", 5 * SECOND, 1, put("c"), "unknown"),
    operation("steady", 5 * SECOND, MS, put("d")),
  ];
  const [summary] = samplesOf(input([]), records).windows[0]?.classes ?? [];
  assert.deepEqual([summary?.ok, summary?.failed, summary?.unknown, summary?.timeouts], [1, 1, 2, 1]);
  assert.deepEqual([summary?.latency.count, summary?.latency.maxNs], [1, MS]);
});

/** Evaluates thresholds on puts with these outcomes, through JSON as `faultline check` does. Put i takes i+1 ms. */
function evaluate(counts: Partial<Record<OperationOutcome["kind"] | "timeout", number>>, ...texts: string[]): string[] {
  const { thresholds, errors } = readThresholds({ phases: [steady], faults: [], thresholds: texts });
  assert.deepEqual(errors, []);
  const records = Object.entries(counts).flatMap(([outcome, count]) =>
    Array.from({ length: count }, (_, i) =>
      operation("steady", 5 * SECOND, (i + 1) * MS, put(`${outcome}${i}`), outcome as OperationOutcome["kind"]),
    ),
  );
  const samples = samplesOf(input([], { percentiles: percentilesIn(thresholds) }), records);
  return evaluateRunThresholds(thresholds, JSON.parse(JSON.stringify(samples)), { staleness: [] }).map(
    ({ verdict, value, reason }) => `${verdict}: ${reason ?? Math.round((value as number) / MS)}`,
  );
}

test("wherever runs are compared, a timeout counts as a request that took the full deadline", () => {
  const records = Array.from({ length: 1000 }, (_, i) =>
    i < 960
      ? operation("steady", 5 * SECOND, (i < 490 ? 1 : 10) * MS, put(`${i}`))
      : operation("steady", 5 * SECOND, 2 * SECOND, put(`${i}`), "timeout"),
  );
  const samples = samplesOf(input([]), records);
  const plan = { clients: { deadlineMs: 2000 } } as Plan;
  const reported = metricsOf(samples, { staleness: [] });
  const run = { samples, verdict: { staleness: [] }, plan, events: [], intervals: [], timeline: { buckets: [] } };
  const onPage = comparedRows([run, run] as unknown as RunPair).find(({ what }) => what === "put");
  assert.equal(onPage?.cells.get("p99")?.both[1]?.value, 2 * SECOND);
  const paired = pairedMetrics(run as unknown as BenchResult, plan, steady);
  for (const metrics of [withTimeouts(reported, samples, plan), paired]) {
    const ms = (measure: string, among = metrics): number =>
      Math.round((among.find(({ name }) => name === `put.steady.${measure}`)?.value ?? 0) / MS);
    assert.deepEqual([ms("p50"), ms("p99"), ms("max"), ms("mean")], [10, 2000, 2000, 85]);
    assert.equal(ms("outage"), ms("outage", reported));
    assert.deepEqual([ms("p50", reported), ms("max", reported)], [1, 10]);
  }
});

test("in a threshold a timeout is slower than any limit", () => {
  const timedOut = "missed: 95 of 100 requests timed out";
  assert.deepEqual(
    evaluate({ ok: 5, timeout: 95 }, "put.steady.p50 < 1h", "request.run.mean < 1h", "put.steady.max < 1h"),
    [timedOut, timedOut, timedOut],
  );
  assert.deepEqual(evaluate({ timeout: 20 }, "put.steady.p50 < 1h"), ["missed: 20 of 20 requests timed out"]);
  // The median of the 60 successes is 30 ms; with 40 timeouts above them it is 50 ms.
  assert.deepEqual(
    evaluate({ ok: 60, timeout: 40 }, "put.steady.p50 < 40ms", "put.steady.p60 < 1s", "put.steady.p61 < 1s"),
    ["missed: 50", "met: 60", "missed: 40 of 100 requests timed out"],
  );
});

test("in a threshold errors do not count as fast, and a successful minority cannot pass it", () => {
  assert.deepEqual(evaluate({ ok: 60, unknown: 20, failed: 20 }, "put.steady.p50 < 25ms", "put.steady.p50 < 35ms"), [
    "missed: 30",
    "met: 30",
  ]);
  assert.deepEqual(evaluate({ ok: 20, unknown: 380 }, "put.steady.p50 < 1s", "put.steady.p50 < 5ms"), [
    "inconclusive: 380 of 400 requests failed",
    "missed: 10",
  ]);
});

test("a threshold can name any percentile, and reports how many samples it needs", () => {
  assert.deepEqual(
    evaluate({ ok: 114 }, "put.steady.p75 < 1s", "put.run.p12.5 < 1s", "put.steady.p99 < 1s", "put.steady.p99.9 < 1s"),
    [
      "met: 86",
      "met: 15",
      "inconclusive: too few samples (114 of 1,000)",
      "inconclusive: too few samples (114 of 10,000)",
    ],
  );
});

test("requests in flight when a fault starts belong to the fault; when it heals they stay with it", () => {
  const { stretches = [] } = samplesOf(input(FAULT), [
    operation("steady", 6.5 * SECOND, MS, put("before")),
    operation("steady", 6.9 * SECOND, 2 * SECOND, put("caught"), "timeout"),
    operation("steady", 6.9 * SECOND, 3 * SECOND, put("outlasts")),
    operation("steady", 8.9 * SECOND, SECOND, put("healed")),
  ]);
  assert.deepEqual(
    stretches.slice(1).map(({ name, requests }) => [name, requests?.ok, requests?.timeouts]),
    [
      ["steady", 1, 0],
      ["f1", 2, 1],
      ["after-f1", 0, 0],
    ],
  );
});

test("all classes together, the whole run and the members' memory have metrics, all known from the plan", () => {
  const reads = Array.from({ length: 20 }, (_, i) => operation("most", i * MS, 3 * MS, get(true)));
  const cpu = [0, 2, 4, 7, 8, 9, 14].map((seconds) => ({
    atNs: seconds * SECOND,
    members: { n1: seconds },
    residentBytes: [1000, seconds === 8 ? 9000 : 2000],
    clientMicros: 0,
  }));
  const records = [...reads, ...puts((atNs) => atNs >= 7 * SECOND && atNs < 9 * SECOND)];
  const metrics = metricsOf(samplesOf(input(FAULT, { cpu }), records), { staleness: [] });
  const expected = {
    "put.run.errors": 0.2,
    "put.run.throughput": 8,
    "get-serializable.run.throughput": 10,
    "request.run.throughput": 100 / 12,
    "request.run.errors": 20 / 120,
    "request.run.mean": 1.4 * MS,
    "request.run.max": 3 * MS,
    "request.run.cpu": 0.12 * SECOND,
    "request.f1.outage": 2100 * MS,
    "request.steady.p50": MS,
    "member.steady.memory": 2000,
    "member.f1.memory": 9000,
    "member.run.memory": 9000,
  };
  for (const [name, value] of Object.entries(expected))
    assert.equal(metrics.find((metric) => metric.name === name)?.value, value, name);
  const faults = [{ name: "f1", fault: { kind: "partition" }, phase: "steady", atMs: 3000, durationMs: 2000 }];
  const known = knownMetrics({ phases: [most, warmUp, steady], faults });
  for (const { name, unit } of metrics) assert.equal(known.get(name), unit, name);
});

test("warm-up and final reads are in no metric", () => {
  const records = [
    operation("warm-up", 3 * SECOND, MS, put("a")),
    operation("final", 14.5 * SECOND, MS, get(false)),
    {
      type: "event",
      watcher: 0,
      member: "n1",
      atNs: 3.1 * SECOND,
      kind: "put",
      key: "a",
      value: "a",
      revision: 2,
      version: 1,
    },
  ] as const;
  const samples = samplesOf(input([]), records);
  assert.deepEqual(samples.windows[0]?.classes, []);
  assert.equal(samples.windows[0]?.watchDelivery.count, 0);
  assert.equal(samples.startLag.count, 0);
  assert.ok(samples.series.every((point) => point.ok === 0));
});

test("capacity is a closed loop's throughput and CPU per successful operation", () => {
  const records = Array.from({ length: 100 }, (_, i) =>
    operation("most", i * MS, MS, get(true), i < 50 ? "ok" : "unknown"),
  );
  const [capacity] = samplesOf(input([]), records).capacity;
  assert.equal(capacity?.concurrency, 8);
  assert.equal(capacity?.classes[0]?.class, "get-serializable");
  assert.equal(capacity?.classes[0]?.perSecond, 25);
  assert.equal(capacity?.serverCpuMicrosPerOperation?.toFixed(3), "20.000");
  assert.equal(capacity?.clientCpuMicrosPerOperation, 4);
});

test("watch delivery counts from the put's scheduled start, once per watcher, towards a fault that it overlaps", () => {
  const event = (watcher: number, atNs: number, value: string) =>
    ({ type: "event", watcher, member: "n1", atNs, kind: "put", key: "a", value, revision: 2, version: 1 }) as const;
  const samples = samplesOf(input(FAULT), [
    operation("steady", 6.9 * SECOND, SECOND, put("a"), "unknown", 50 * MS),
    event(0, 6.97 * SECOND, "a"),
    event(1, 8.9 * SECOND, "a"),
    event(1, 8.9 * SECOND, "never written"),
  ]);
  const [before, during] = samples.windows;
  assert.deepEqual([before?.watchDelivery.count, before?.watchDelivery.maxNs], [1, 70 * MS]);
  assert.deepEqual([during?.watchDelivery.count, during?.watchDelivery.maxNs], [1, 2 * SECOND]);
  assert.equal(samples.startLag.maxNs, 50 * MS);
  assert.equal(samples.unsent, 3);
});

test("a watcher's lag counts from its put's acknowledgement; an event that arrived earlier has no lag", () => {
  const event = (atNs: number, value: string) =>
    ({ type: "event", watcher: 0, member: "n1", atNs, kind: "put", key: "a", value, revision: 2, version: 1 }) as const;
  const { stretches = [] } = samplesOf(input([]), [
    operation("steady", 6 * SECOND, SECOND, put("a")),
    operation("steady", 6 * SECOND, SECOND, put("b")),
    operation("steady", 6 * SECOND, SECOND, put("c"), "unknown"),
    event(6.5 * SECOND, "a"),
    event(7.25 * SECOND, "b"),
    event(7.5 * SECOND, "c"),
  ]);
  const { watchDelivery, watchLag } = stretches.find(({ name }) => name === "steady") ?? {};
  assert.deepEqual([watchDelivery?.count, watchLag?.count], [3, 2]);
  assert.equal(watchLag?.maxNs, 0.25 * SECOND);
});

test("the series has a point for every class in every bucket, zero where nothing was scheduled", () => {
  const records = puts((atNs) => atNs >= 7 * SECOND && atNs < 8 * SECOND).filter(
    (record) => record.type === "operation" && !(record.intendedNs >= 10 * SECOND && record.intendedNs < 11 * SECOND),
  );
  const { series, bucketNs } = samplesOf(input(FAULT), records);
  assert.equal(bucketNs, 250 * MS);
  assert.equal(series.length, 2 * 40);
  const at = (seconds: number) => series.find((point) => point.atNs === seconds * SECOND && point.class === "put");
  assert.deepEqual([at(4)?.ok, at(4)?.unknown, at(4)?.p50Ns, at(4)?.p99Ns], [3, 0, MS, null]);
  assert.deepEqual([at(7)?.ok, at(7)?.unknown], [0, 3]);
  assert.deepEqual([at(10)?.ok, at(10)?.unknown, at(10)?.p50Ns], [0, 0, null]);
  const total = series.reduce((sum, point) => sum + point.ok + point.failed + point.unknown, 0);
  assert.equal(total, records.length);
});

test("a long run gets wider buckets, and a run with only closed loops is charted too", () => {
  const events = (endNs: number): RunEvent[] => [
    { atNs: 0, kind: "phase-started", phase: "most" },
    { atNs: endNs, kind: "phase-ended", phase: "most" },
  ];
  const samples = samplesOf({ ...input([]), phases: [most], events: events(3600 * SECOND) }, []);
  assert.equal(samples.bucketNs, 30 * SECOND);
  assert.equal(samples.series.length, 120);
  assert.deepEqual(samples.windows, []);
});

test("a distribution's buckets are contiguous and count every latency", () => {
  const latencies = [MS, MS, 1.01 * MS, 3 * MS, 800 * MS];
  const records = latencies.map((latency) => operation("steady", 5 * SECOND, latency, put("a")));
  const [distribution] = samplesOf(input([]), records).distributions;
  const { edgesNs, counts } = distribution ?? assert.fail();
  assert.equal(edgesNs.length, counts.length + 1);
  assert.ok(edgesNs.every((edge, i) => i === 0 || edge > (edgesNs[i - 1] as number)));
  for (const [i, count] of counts.entries()) {
    const inside = latencies.filter((one) => one >= (edgesNs[i] as number) && one < (edgesNs[i + 1] as number));
    assert.equal(count, inside.length);
  }
});

test("the timeline has every measured operation once, in a bucket of its own phase", () => {
  const on = (member: string, record: HistoryRecord): HistoryRecord => ({ ...record, member }) as HistoryRecord;
  const { timeline, overview, total } = samplesOf(input(FAULT), [
    on("n10", operation("most", 0, MS, get(true))),
    // A closed loop can start a request just after its phase has ended.
    on("n2", operation("most", 2.001 * SECOND, 10 * MS, get(true))),
    operation("warm-up", 3 * SECOND, MS, get(false), "failed"),
    ...puts(() => false),
    on("n2", operation("steady", 8 * SECOND, 2 * SECOND, get(false), "timeout")),
  ]);
  const { members, reasons, buckets = [] } = timeline ?? {};
  assert.deepEqual([members, reasons], [["n1", "n2", "n10"], [DEADLINE_REASON]]);
  assert.deepEqual([buckets.length, buckets[7]?.endNs, buckets[8]?.startNs], [48, 2 * SECOND, 4 * SECOND]);
  const { classes, latencyRow, latencies } = buckets[7] ?? {};
  assert.deepEqual(classes, { "get-serializable": { ok: 1, errors: 0, p50Ns: 10 * MS, p99Ns: 10 * MS } });
  assert.deepEqual([latencyRow, latencies], [42, [1]]);
  const sum = (of: (bucket: (typeof buckets)[number]) => readonly number[]): number =>
    buckets.flatMap(of).reduce((a, b) => a + b, 0);
  assert.deepEqual(
    [sum((one) => one.latencies), sum((one) => one.members.map(({ ok }) => ok)), sum((one) => one.errors)],
    [total?.requests?.ok, 102, 1],
  );
  assert.deepEqual([buckets[24]?.errors, buckets[24]?.members[1]?.errors], [[1], 1]);
  assert.deepEqual([overview?.phases, overview?.requests?.ok, overview?.requests?.perSecond], [["steady"], 100, 10]);
});

test("requests and events that wait for a heal complete after it, and their latency stays at their start", () => {
  const held = operation("steady", 7.1 * SECOND, 2 * SECOND, put("held"));
  const lost = operation("steady", 7.1 * SECOND, SECOND, put("lost"), "timeout");
  const event = { type: "event", watcher: 0, member: "n2", kind: "put", key: "a", revision: 2, version: 1 } as const;
  const { timeline, series } = samplesOf(input(FAULT), [held, lost, { ...event, value: "held", atNs: 9.6 * SECOND }]);
  const where = (read: (bucket: TimeBucket) => number | null | undefined): (readonly number[])[] =>
    (timeline?.buckets ?? []).flatMap((one) => (read(one) ? [[one.startNs / SECOND, read(one) ?? 0]] : []));
  assert.deepEqual(
    where(({ completed }) => completed?.classes.put?.ok),
    [[9, 1]],
  );
  assert.deepEqual(
    where(({ completed }) => completed?.members[0]?.errors),
    [[8, 1]],
  );
  assert.deepEqual(
    where(({ completed }) => completed?.errors[0]),
    [[8, 1]],
  );
  assert.deepEqual(
    where(({ classes }) => classes.put?.p99Ns),
    [[7, 2 * SECOND]],
  );
  assert.deepEqual(
    where(({ watch }) => watch?.["n2"]?.ok),
    [[9.5, 1]],
  );
  assert.deepEqual(
    where(({ watch }) => watch?.["n2"]?.p99Ns),
    [[7, 2.5 * SECOND]],
  );
  assert.deepEqual(
    series.filter(({ ok }) => ok > 0).map(({ atNs }) => atNs),
    [7 * SECOND],
  );
});

test("the time between two faults is recovery, and a run without faults has no conditions", () => {
  const second = FAULT.map((event) => ({ ...event, fault: "f2", atNs: event.atNs + 4 * SECOND }));
  const { conditions = {} } =
    samplesOf(
      input([...FAULT, ...second]),
      puts(() => false),
    ).overview ?? {};
  const counts = Object.entries(conditions).map(([name, { requests }]) => `${name} ${requests?.ok}`);
  assert.deepEqual(counts, ["healthy 30", "faults 40", "recovery 30"]);
  assert.equal(
    samplesOf(
      input([]),
      puts(() => false),
    ).overview?.conditions,
    undefined,
  );
});

test("the timeline keeps the most frequent reasons, and counts the rest together", () => {
  const failures = Array.from({ length: 9 }, (_, kind) => kind).flatMap((kind) =>
    Array.from({ length: kind + 1 }, () => {
      const outcome = { kind: "failed", reason: `error ${kind}` };
      return { ...operation("steady", 4 * SECOND, MS, get(false)), outcome } as HistoryRecord;
    }),
  );
  const { reasons, buckets } = samplesOf(input([]), failures).timeline ?? {};
  assert.deepEqual(reasons, ["error 8", "error 7", "error 6", "error 5", "error 4", "other errors"]);
  assert.deepEqual(buckets?.[8]?.errors, [9, 8, 7, 6, 5, 10]);
});

test("each fault has its own write outage, and the run has one without any fault", () => {
  const second: readonly RunEvent[] = [
    { atNs: 11 * SECOND, kind: "fault-injected", fault: "f2", members: ["n1"], description: "cut" },
    { atNs: 11.2 * SECOND, kind: "fault-healed", fault: "f2" },
  ];
  const acknowledged = [4.5, 7.1, 8.6, 9.1, 10.9, 11.7, 13.9].flatMap((seconds) => [
    operation("steady", Math.round(seconds * SECOND) - MS, 0, put("lost"), "failed"),
    operation("steady", Math.round(seconds * SECOND), 0, put("v")),
  ]);
  const outages = (events: readonly RunEvent[]): readonly (readonly number[])[] => {
    const { writeOutage = null, faultOutages = [] } = samplesOf(input(events), acknowledged).overview ?? {};
    return [writeOutage, ...faultOutages].map((one) => [(one?.startNs ?? 0) / SECOND, (one?.endNs ?? 0) / SECOND]);
  };
  assert.deepEqual(outages([]), [[4.5, 7.1]]);
  assert.deepEqual(outages([...FAULT, ...second]).slice(1), [
    [4.5, 7.1],
    [10.9, 11.7],
  ]);
});

const fast: Phase = { ...most, name: "fast", durationMs: 800, slices: 8 };
const slow: Phase = { ...fast, name: "slow", mix: { "get-linearizable": 1 } };

/** A run of slices of 100 ms, in which `countOf` requests succeed. Each costs the server 1 ms if fast, or else 3 ms. */
function alternated(countOf: (phase: Phase, slice: number) => number, slices = 16): Samples {
  const events: RunEvent[] = [fast, slow].map(({ name }) => ({ atNs: 0, kind: "phase-started", phase: name }));
  const records: HistoryRecord[] = [];
  const cpu = [{ atNs: 0, members: { n1: 0 }, clientMicros: 0 }];
  for (let slice = 0; slice < slices; slice++) {
    const phase = slice % 4 === 0 || slice % 4 === 3 ? fast : slow;
    const [startNs, endNs, count] = [slice * 100 * MS, (slice + 1) * 100 * MS, countOf(phase, slice)];
    events.push({ atNs: startNs, kind: "slice-started", phase: phase.name });
    events.push({ atNs: endNs, kind: "slice-ended", phase: phase.name });
    for (let i = 0; i < count; i++) records.push(operation(phase.name, startNs + i, MS, get(phase === fast)));
    const n1 = (cpu.at(-1)?.members.n1 ?? 0) + count * (phase === fast ? 0.001 : 0.003);
    cpu.push({ atNs: endNs, members: { n1 }, clientMicros: 0 });
  }
  return samplesOf(input([], { phases: [fast, slow], events, cpu }), records);
}

test("phases that alternate keep their own metrics, over the time of their own slices", () => {
  const samples = alternated((phase) => (phase === fast ? 60 : 20));
  const metrics = new Map(metricsOf(samples, { staleness: [] }).map(({ name, value }) => [name, Math.round(value)]));
  const names = [
    "get-serializable.fast.throughput",
    "get-linearizable.slow.throughput",
    "request.fast.cpu",
    "request.slow.cpu",
  ];
  assert.deepEqual(
    names.map((name) => metrics.get(name)),
    [600, 200, MS, 3 * MS],
  );
  assert.deepEqual(
    samples.capacity.map(({ phase, classes }) => [phase, classes[0]?.perSecond]),
    [
      ["fast", 600],
      ["slow", 200],
    ],
  );
  assert.deepEqual(
    samples.timeline?.buckets.slice(0, 5).map(({ members }) => members[0]?.ok),
    [60, 20, 20, 60, 60],
  );
});

test("a server that gets four times as fast during the run neither reverses a difference nor creates one", () => {
  const warming = (slice: number): number => 100 + 20 * slice;
  const differing = alternated((phase, slice) => warming(slice) * (phase === fast ? 1.5 : 1));
  const [{ ratio, faster } = assert.fail()] = differing.comparisons ?? [];
  assert.ok(faster === "phase" && ratio !== null && ratio.low < 1.5 && ratio.high > 1.5, JSON.stringify(ratio));
  assert.match(
    comparisonTexts(differing).join(),
    /^"fast" has 1\.[45]\d times the throughput of "slow" \(95 % interval 1\./,
  );
  const equal = alternated((_, slice) => warming(slice));
  assert.equal(equal.comparisons?.[0]?.faster, null);
  assert.match(
    comparisonTexts(equal).join(),
    /^This run cannot tell "fast" and "slow" apart \(throughput ratio: 95 % interval 0\.\d+ to 1\./,
  );
  assert.equal(alternated((phase) => (phase === fast ? 20 : 60)).comparisons?.[0]?.faster, "versus");
});

test("there is no ratio from too few rounds, across an outage, or for phases that ran one after the other", () => {
  const countOf = (phase: Phase): number => (phase === fast ? 60 : 20);
  const runs = [alternated(countOf, 11), alternated((phase, slice) => (slice === 5 ? 0 : countOf(phase)))];
  for (const samples of runs)
    assert.match(comparisonTexts(samples).join(), /^This run cannot tell .* apart: too few rounds/);
  const phases = [most, { ...most, name: "steady", mix: slow.mix }];
  const ordered = samplesOf(input([], { phases }), [
    operation("most", 0, MS, get(true)),
    operation("steady", 5 * SECOND, MS, get(false)),
  ]);
  assert.equal(ordered.comparisons, undefined);
  assert.match(comparisonTexts(ordered).join(), /^The read modes ran one after the other/);
});

test("a fault of phases that alternate names the metrics of all of them", () => {
  const fault = { name: "far", fault: { kind: "latency" }, phase: "fast", atMs: 0, durationMs: fast.durationMs };
  const known = knownMetrics({ phases: [fast, slow], faults: [fault] });
  assert.deepEqual([known.has("get-linearizable.far.throughput"), known.has("request.slow.cpu")], [true, false]);
});

test("only the latencies of which the scheduling delay is a tenth are indicative, interval by interval", () => {
  /** Until the fault, 4 % of the reads start 5 ms late. Linearizable reads take 100 ms. */
  const delayed = (serializableNs: number): Samples =>
    samplesOf(
      input(FAULT),
      Array.from({ length: 10_000 }, (_, i) => {
        const lagNs = i < 2800 && i % 50 < 2 ? 5 * MS : 0.5 * MS;
        const tookNs = i % 2 === 0 ? serializableNs : 100 * MS;
        return operation("steady", 4 * SECOND + i * MS, lagNs + tookNs, get(i % 2 === 0), "ok", lagNs);
      }),
    );
  const samples = delayed(MS);
  const marksIn = (name: string): unknown =>
    samples.stretches?.find((one) => one.name === name)?.classes.map(({ latency }) => latency.indicative);
  assert.deepEqual(marksIn("steady"), [undefined, ["p99", "mean", "max"]]);
  assert.deepEqual(marksIn("f1"), [undefined, undefined]);
  assert.equal(samples.indicativeOnly, true);
  // Half of the reads are serializable, so the overall median is the slowest of those, which was late.
  assert.match(
    indicativeText(samples) ?? "",
    /^possibly too high, because the load generator was late \(scheduling delay p99 5\.0\d ms\): overall p50, serializable get p99$/,
  );
  assert.match(sectionsMarkdown(metricsSections(samples)), /1\.0\d ms \| \\~6\.0\d ms .*~ marks a latency/s);
  const slower = delayed(100 * MS);
  assert.deepEqual([slower.indicativeOnly, indicativeText(slower)], [false, null]);
  assert.doesNotMatch(sectionsMarkdown(metricsSections(slower)), /~/);
});

test("a phase without load is no outage and lowers no throughput, before or after one with load", () => {
  const writes = (phase: string, fromNs: number, count: number): readonly HistoryRecord[] =>
    Array.from({ length: count }, (_, i) => operation(phase, fromNs + i * 100 * MS, MS, put(`${i}`)));
  const first = { ...warmUp, measured: true };
  const before = samplesOf(
    input(FAULT, { phases: [{ ...first, ...IDLE }, steady] }),
    writes("steady", 4 * SECOND, 100),
  );
  const after = samplesOf(input(FAULT, { phases: [first, { ...steady, ...IDLE }] }), writes("warm-up", 2 * SECOND, 20));
  for (const { total } of [before, after])
    assert.deepEqual([total?.outagesNs, total?.idleGapsNs?.put], [{ put: 0 }, 100 * MS]);
  assert.deepEqual([after.outage, after.overview?.faultOutages], [null, []]);
  for (const { total, overview, windows } of [before, after])
    assert.deepEqual(
      [total?.requests, overview?.requests, windows[0]?.classes[0]].map((one) => one?.perSecond),
      [10, 10, 10],
    );
});

/** A request to the member every 50 ms, for `seconds` from `fromSecond`. */
function requestsTo(
  member: string,
  fromSecond: number,
  seconds: number,
  at: (atNs: number) => HistoryRecord,
): HistoryRecord[] {
  return Array.from({ length: seconds * 20 }, (_, i) => ({ ...at(fromSecond * SECOND + i * 50 * MS), member }));
}

test("a phase that sends no puts, or none to a member, is no outage of theirs, but one whose puts fail is", () => {
  const put = { kind: "put", key: "k", value: "v" } as const;
  const get = { kind: "get", key: "k", serializable: false } as const;
  const given = input([], { phases: [most, { ...warmUp, measured: true }, steady], placesOf: (member) => [member] });
  const outagesMs = (earlierPuts: readonly HistoryRecord[]) => {
    const samples = samplesOf(given, [
      ...earlierPuts,
      ...requestsTo("n1", 2, 2, (atNs) => operation("warm-up", atNs, 0, get)),
      ...requestsTo("n1", 4, 10, (atNs) => operation("steady", atNs, 0, put)),
    ]);
    const values = new Map(metricsOf(samples, { staleness: [] }).map(({ name, value }) => [name, value / MS]));
    return ["put.run", "put@n1.run", "put@n1.warm-up"].map((scope) => values.get(`${scope}.outage`));
  };
  assert.deepEqual(outagesMs([]), [0, 0, undefined]);
  assert.deepEqual(outagesMs(requestsTo("n2", 2, 2, (atNs) => operation("warm-up", atNs, 0, put))), [0, 0, undefined]);
  assert.deepEqual(
    outagesMs(requestsTo("n1", 2, 2, (atNs) => operation("warm-up", atNs, 0, put, "failed"))),
    [2000, 2000, 2000],
  );
});

test("a member is not called slow because it serves the slow class of requests", () => {
  const put = (atNs: number) => operation("steady", atNs, 50 * MS, { kind: "put", key: "k", value: "v" });
  const get = (atNs: number) => operation("steady", atNs, MS, { kind: "get", key: "k", serializable: false });
  const records = [...requestsTo("n1", 4, 10, put), ...requestsTo("n2", 4, 10, get), ...requestsTo("n3", 4, 10, get)];
  assert.deepEqual(worstPlaceTexts(samplesOf(input([], { placesOf: (member) => [member] }), records)), []);
});
