/** Holds the metrics of lists, leases and locks against timings whose true values are known by construction. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readLimits } from "../../../src/harness/bench/compare/limits.ts";
import { measuredMs } from "../../../src/harness/bench/compare/load.ts";
import { compareErrorRates } from "../../../src/harness/bench/compare/work.ts";
import { chooseMetrics } from "../../../src/harness/bench/vary/metrics.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import { Recorder } from "../../../src/harness/history/recorder.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import { knownMetrics, planMetrics } from "../../../src/harness/metrics/known.ts";
import { metricsOf, withTimeouts } from "../../../src/harness/metrics/metrics.ts";
import { SamplesAccumulator, samplesOf } from "../../../src/harness/metrics/samples.ts";
import { evaluateRunThresholds, readThresholds } from "../../../src/harness/metrics/thresholds.ts";
import { CANCELLED_REASON, DEADLINE_REASON, LOAD_ENDED_REASON } from "../../../src/harness/model/history.ts";
import { OPERATIONS } from "../../../src/harness/model/operations.ts";
import { type Timing, WORKLOAD_SUBJECTS } from "../../../src/harness/model/timings.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { samplesSettingsOf } from "../../../src/harness/run/evaluate/samples.ts";
import { thresholdWarnings } from "../../../src/harness/run/threshold-warnings.ts";
import { serviceLevelsOf } from "../../../src/harness/suite/previous/service-levels.ts";

const MS = 1e6;
const SECOND = 1e9;
const OK = { kind: "ok" };
const NO_READS = { staleness: [] };
const LISTS = "kubernetes: { apiServers: 3, pageKeys: 9, listEvery: 1s, compactEvery: 1s, keysPerLease: 9 }";
const RELISTS = LISTS.replace("listEvery", "relistAfter");
const LEASES = "leases: { count: 9, ttl: 9s, keepAliveEvery: 1s, replaceEvery: 5s }";

function planWith(...lines: string[]) {
  const text = `name: p
clients: { deadline: 2s, watchersPerMember: 1 }
phases:
  - { name: warm-up, open: { ratePerSecond: 9 }, duration: 1s, mix: { put: 1 }, measured: false }
  - { name: steady, open: { ratePerSecond: 9 }, duration: 60s, mix: { put: 1 } }
faults: [{ name: cut, partition: { isolate: leader }, phase: steady, at: 10s, duration: 5s }]`;
  return parsePlan([text, ...lines].join("\n"), "p", () => 1, BUILT_IN);
}

const PLAN = planWith(LISTS, LEASES, "locks: { clients: 3 }", "keys: { count: 9 }");
const RUN = {
  ...samplesSettingsOf(PLAN),
  durationNs: 60 * SECOND,
  cpu: [],
  environment: {},
  disrupted: [{ startNs: 10 * SECOND, endNs: 25 * SECOND }],
  events: [
    { atNs: 0, kind: "phase-started", phase: "steady" },
    { atNs: 10 * SECOND, kind: "fault-injected", fault: "cut", members: ["n2"], description: "" },
    { atNs: 15 * SECOND, kind: "fault-healed", fault: "cut" },
    { atNs: 60 * SECOND, kind: "phase-ended", phase: "steady" },
  ],
};

function timed(subject: string, member: string, startMs: number, tookMs: number, outcome: object = OK): Timing {
  return { subject, member, startNs: startMs * MS, endNs: (startMs + tookMs) * MS, outcome };
}

/** Five a second to each of n1 and n2, which take 10 to 50 ms. Of n2's in the cut, two fail and three time out. */
function timingsOf(subject: string): Timing[] {
  return Array.from({ length: 300 }, (_, i) => {
    const served = (member: string) => timed(subject, member, i * 200, 10 + (i % 5) * 10);
    if (i < 50 || i >= 75) return [served("n1"), served("n2")];
    if (i % 5 < 2) return [served("n1"), timed(subject, "n2", i * 200, 1, { kind: "failed", reason: "no leader" })];
    return [served("n1"), timed(subject, "n2", i * 200, 2000, { kind: "unknown", reason: DEADLINE_REASON })];
  }).flat();
}

/** Keepalives come from the history, as in a run. */
function measured(all: readonly Timing[], operations = new Operations()) {
  const leases = all.map(({ subject, ...rest }) => ({ ...rest, action: subject }));
  const timings = all.filter(({ subject }) => subject !== "keepalive");
  return samplesOf({ ...RUN, timings, leases }, operations, new WatchEvents());
}

function assertTruths(metrics, truths: Record<string, number>, subject = ""): void {
  for (const [rest, truth] of Object.entries(truths)) {
    const value = metrics.find(({ name }) => name === subject + rest)?.value;
    assert.ok(Math.abs(value - truth) <= 0.005 * truth, `${subject}${rest} is ${value}, and the truth ${truth}`);
  }
}

const KNOWN = knownMetrics(PLAN);

for (const subject of WORKLOAD_SUBJECTS)
  test(`${subject} agrees with its true values, without what was cancelled or came before the phase`, () => {
    const samples = measured([
      ...timingsOf(subject),
      timed(subject, "n1", -500, 900),
      timed(subject, "n1", 100, 900, { kind: "unknown", reason: CANCELLED_REASON }),
      timed(subject, "n1", 59_900, 900, { kind: "unknown", reason: LOAD_ENDED_REASON }),
    ]);
    const truths = {
      ".steady.throughput": 10,
      ".steady.p50": 30 * MS,
      ".steady.mean": 30 * MS,
      ".run.max": 50 * MS,
      ".run.errors": 25 / 600,
      ".healthy.errors": 0,
      ".healthy.throughput": 10,
      ".cut.errors": 0.5,
      "@n2.run.errors": 25 / 300,
      "@hit.cut.errors": 1,
      "@hit.cut.throughput": 0,
      "@others.cut.throughput": 5,
      "@others.run.p50": 30 * MS,
    };
    const metrics = metricsOf(samples, NO_READS);
    assertTruths(metrics, truths, subject);
    for (const { name } of metrics) assert.ok(KNOWN.has(name), `a threshold can name ${name}`);
    assertTruths(withTimeouts(metrics, samples, PLAN), { ".cut.mean": ((25 * 30 + 15 * 2000) / 40) * MS }, subject);
    const thresholds = ["steady", "cut"].map((where) => ({
      figure: `${subject}.${where}.max`,
      comparison: "<",
      limit: 9 * SECOND,
    }));
    assert.deepEqual(
      evaluateRunThresholds(thresholds, samples, NO_READS).map(({ verdict }) => verdict),
      ["met", "missed"],
    );
  });

test("a timing that spans a fault and many epochs counts once, as it does in a whole history", () => {
  const long = { ...timed("list", "n2", 9000, 40_000), latencyNs: 39 * SECOND };
  const timings = [...timingsOf("list"), long].sort((a, b) => a.endNs - b.endNs);
  const recorder = new Recorder({ members: [], clients: [], watchers: [], phases: [] });
  for (const timing of timings) recorder.timing(timing);
  const accumulator = new SamplesAccumulator(RUN);
  for (let untilNs = 3 * SECOND; untilNs <= RUN.durationNs; untilNs += 3 * SECOND) {
    const events = RUN.events.filter(({ atNs }) => atNs <= untilNs);
    accumulator.add({ ...RUN, ...recorder, events, untilNs, timings: recorder.takeTimings(untilNs) });
  }
  const metrics = metricsOf(accumulator.samples(RUN), NO_READS);
  assertTruths(metrics, { "list@hit.cut.max": 39 * SECOND, "list@hit.cut.throughput": 0, "list.steady.max": 50 * MS });
  assert.deepEqual(metrics, metricsOf(measured(timings), NO_READS));
  assert.equal(recorder.timings.length, 0);
});

test("a list that timed out is compared as one that took the lists' own deadline for each page", () => {
  const samples = measured(["list", "list-unpaged", "grant"].flatMap(timingsOf));
  const plan = planWith(LISTS.replace("{", "{ listDeadline: 60s,"), "keys: { count: 20 }");
  assertTruths(withTimeouts([], samples, plan), {
    "list.cut.max": 180 * SECOND,
    "list-unpaged.cut.max": 60 * SECOND,
    "grant.cut.max": 2 * SECOND,
  });
});

test("the previous build's lists are compared in healthy time, with their own deadline", () => {
  const hanging = timed("list", "n1", 100, 5000, { kind: "unknown", reason: DEADLINE_REASON });
  const plan = planWith(LISTS.replace("{", "{ listDeadline: 5s,"), "keys: { count: 9 }");
  const levels = serviceLevelsOf(measured([...timingsOf("list"), hanging]), plan);
  assertTruths(levels, { "list.steady.mean": ((100 * 30 + 5000) / 101) * MS });
  assert.deepEqual(
    levels
      .map(({ name }) => name)
      .filter((name) => name.endsWith(".errors"))
      .sort(),
    ["list.healthy.errors", "list.steady.errors"],
  );
});

test("a maximum meets no limit if the slowest list was cut short", () => {
  const { thresholds } = readThresholds({ ...PLAN, thresholds: ["list.healthy.max < 1s", "list.healthy.p50 < 1s"] });
  const verdictsAfter = (tookMs: number): string[] => {
    const unfinished = timed("list", "n1", 60_000 - tookMs, tookMs, { kind: "unknown", reason: LOAD_ENDED_REASON });
    const samples = measured([...timingsOf("list"), unfinished]);
    return evaluateRunThresholds(thresholds, samples, NO_READS).map(({ verdict }) => verdict);
  };
  assert.deepEqual(verdictsAfter(49), ["met", "met"]);
  assert.deepEqual(verdictsAfter(51), ["inconclusive", "met"]);
});

test("timings change no other metric, not even the outage of a member that the mix has left", () => {
  const operations = new Operations();
  const { members, phases, keys } = operations.texts;
  for (let atNs = 0; atNs < 10 * SECOND; atNs += SECOND) {
    const id = operations.begin(
      0,
      members.code("n1"),
      phases.code("steady"),
      keys.code("k"),
      atNs,
      atNs,
      OPERATIONS.put,
    );
    operations.complete(id, atNs + MS, id + 2);
  }
  const others = metricsOf(measured(timingsOf("grant"), operations), NO_READS).filter(
    ({ name }) => !name.startsWith("grant"),
  );
  assert.ok(others.some(({ name }) => name === "put@n1.run.outage"));
  assert.deepEqual(others, metricsOf(measured([], operations), NO_READS));
});

test("a plan has only the subjects that its workloads send", () => {
  const subjectsOf = (plan: object, where = "steady"): string => {
    const metrics = planMetrics(plan);
    return WORKLOAD_SUBJECTS.filter((name) => metrics.has(`${name}.${where}.p50`)).join(" ");
  };
  for (const [workload, subjects] of [
    ["", ""],
    [LISTS, "list list-unpaged"],
    [RELISTS, ""],
    [LEASES, "grant keepalive revoke"],
    ["leases: { count: 9, ttl: 9s, keepAliveEvery: 1s, abandon: false }", "keepalive"],
    ["locks: { clients: 1 }", "grant"],
    ["locks: { clients: 2, hold: 10ms }", "grant handover"],
    ["campaigns: { clients: 9 }", "grant keepalive handover"],
  ])
    assert.equal(subjectsOf(planWith(workload)), subjects, workload);
  assert.equal(subjectsOf(planWith(RELISTS), "relist"), "list");
  // These are plugins' workloads.
  assert.equal(subjectsOf({ ...planWith(), campaigns: { clients: 5 }, api: { mix: "x" }, list: {} }), "");
});

test("a denied keepalive is an error, unless it probes a permission", () => {
  const served = timed("keepalive", "n1", 100, 1);
  const denied = timed("keepalive", "n1", 200, 1, { kind: "failed", reason: "etcdserver: permission denied" });
  const samples = measured([served, denied, { ...denied, isProbe: true }]);
  assertTruths(metricsOf(samples, NO_READS), { "keepalive.run.errors": 1 / 2 });
});

test("an application keeps its failover if it is named like a subject", () => {
  const samples = { ...measured(timingsOf("grant")), failovers: [{ app: "grant", count: 1, maxNs: SECOND }] };
  const plan = {
    ...PLAN,
    apps: [{ name: "grant", leads: {} }],
    thresholds: ["grant.run.failover < 2s", "grant.run.p50 < 1s"],
  };
  const results = evaluateRunThresholds(readThresholds(plan).thresholds, samples, NO_READS);
  assert.deepEqual(
    results.map(({ value }) => Math.round(value / MS)),
    [1000, 30],
  );
});

test("the warning of too few lists does not advise a higher rate of the mix", () => {
  const warningsOf = (workload: string, metric: string) =>
    thresholdWarnings(planWith(workload, `thresholds: [${metric} < 1s]`), BUILT_IN).join();
  assert.equal(warningsOf(LISTS, "list.run.p50"), "");
  assert.match(warningsOf(LISTS, "list.run.p99"), /about 180: run the plan with --duration \d+s, or use list.run.p90$/);
  assert.match(warningsOf(RELISTS, "list.relist.p50"), /about 3: .* use list.relist.max$/);
});

test("a comparison measures long enough for a limit on lists, which refusing them cannot meet", () => {
  const [, phase] = PLAN.phases;
  const { limits } = readLimits(["list.steady.p90 +50%"], PLAN, phase);
  assert.equal(measuredMs(PLAN, phase, 1000, [limits[0].figure]), Math.ceil(115_000 / 3));
  const pairs = Array.from({ length: 12 }, () => ({ a: {}, b: { "list.steady.errors": 0.5 } }));
  assert.equal(compareErrorRates(pairs, "steady", ["a", "b"], limits)[0].kind, "regression");
  assert.equal(compareErrorRates(pairs, "steady", ["a", "b"], [])[0].kind, "pass");
});

test("--vary shows the median of a workload's main subject", () => {
  assert.ok(chooseMetrics([planWith(LEASES)]).includes("keepalive.steady.p50"));
});
