/** Holds every measure against a simulated store whose true values are known by construction. No real time passes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { verdictLines } from "../../../src/commands/run/summary.ts";
import { capacityIn } from "../../../src/harness/bench/compare/bench.ts";
import { comparedMetrics } from "../../../src/harness/bench/compare/limits.ts";
import { staleness, stalenessIn } from "../../../src/harness/checks/staleness.ts";
import { Operations } from "../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import { healthyPeriodOf, recentSlowdowns } from "../../../src/harness/metrics/degradation.ts";
import { knownMetrics } from "../../../src/harness/metrics/known.ts";
import { MEASURES, type MeasureName, measureOf } from "../../../src/harness/metrics/measures.ts";
import { metricOf, metricsOf } from "../../../src/harness/metrics/metrics.ts";
import { evaluateRunThresholds, readThresholds } from "../../../src/harness/metrics/thresholds.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import { OPERATIONS } from "../../../src/harness/model/operations.ts";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { worstPlaceTexts } from "../../../src/harness/report/text/places.ts";
import { gate } from "../../../src/harness/run/evaluate/gate.ts";
import { samplesOfRun } from "../../../src/harness/run/evaluate/samples.ts";
import { verdictOf } from "../reproduce/failures.ts";

const MS = 1e6;
const SECOND = 1e9;
const MEMBERS = ["n1", "n2", "n3"];
const RATE = 300;
const CUT = { startNs: 10 * SECOND, endNs: 15 * SECOND };
const END_NS = 30 * SECOND;
/** A histogram is exact to 0.4 %, and each member gets a request every 10 ms. */
const TOLERANCE = 0.01;

/** The site east has n1 and n3, and west has n2. */
const PLAN_TEXT = `name: p
topology: { sites: [east, west], rtt: 2ms }
phases: [{ name: steady, open: { ratePerSecond: ${RATE} }, duration: 30s, mix: { put: 1, get-serializable: 1 } }]
faults: [{ name: cut, partition: { isolate: { site: west } }, phase: steady, at: 10s, duration: 5s }]`;
const PLAN = { ...parsePlan(PLAN_TEXT, "p", () => 1, BUILT_IN), apps: [{ name: "app", leads: {} }] } as unknown as Plan;

interface Request {
  readonly index: number;
  readonly member: string;
  readonly dueNs: number;
}

interface Scenario {
  /** Makes the run this many times as long, with as many requests. */
  readonly stretch?: number;
  /** When the store acknowledges a put, or null if it refuses it. Default: after 1 ms. */
  readonly serve?: (request: Request) => number | null;
  /** How late the load generator starts each put. */
  readonly lateNs?: number;
  /** How long after its acknowledgement a watcher gets the event of each put. Default: there is no watcher. */
  readonly watchLagNs?: number;
  /** A key that is read after each put of the key "written". During the cut, n2 serves its state from before it. */
  readonly reads?: string;
  readonly events?: readonly RunEvent[];
  /** What the run observed besides its requests. */
  readonly load?: object;
}

function isCut(atNs: number): boolean {
  return atNs >= CUT.startNs && atNs < CUT.endNs;
}

/** Sends evenly spaced puts to the members in turn. */
function historyOf({ serve = ({ dueNs }) => dueNs + MS, lateNs = 0, reads, stretch = 1 }: Scenario): Operations {
  const operations = new Operations();
  const { members, phases, keys } = operations.texts;
  const phase = phases.code("steady");
  let revision = 1;
  let westRevision = 1;
  for (let index = 0; index < (RATE * END_NS) / SECOND; index++) {
    const member = MEMBERS[index % MEMBERS.length] as string;
    const dueNs = Math.round((index * stretch * SECOND) / RATE);
    const put = operations.begin(
      0,
      members.code(member),
      phase,
      keys.code("written"),
      dueNs,
      dueNs + lateNs,
      OPERATIONS.put,
    );
    operations.value.set(put, put);
    const endNs = serve({ index, member, dueNs });
    if (endNs === null) operations.fail(put, dueNs + MS, "failed", "no leader");
    else operations.complete(put, endNs, ++revision);
    if (!isCut(dueNs)) westRevision = revision;
    if (reads === undefined) continue;
    const readNs = dueNs + 2 * MS;
    const get = operations.begin(
      0,
      members.code(member),
      phase,
      keys.code(reads),
      readNs,
      readNs,
      OPERATIONS["get-serializable"],
    );
    const served = member === "n2" ? westRevision : revision;
    operations.complete(get, readNs + MS, served);
    if (reads === "written") operations.setResult(get, served, 2, served, served - 1);
  }
  return operations;
}

function watchEventsOf(operations: Operations, { watchLagNs }: Scenario): WatchEvents {
  const events = new WatchEvents(operations.texts);
  if (watchLagNs === undefined) return events;
  const { member, endNs, key, value, revision } = operations;
  for (let row = 0; row < operations.length; row++) {
    const event = { key: key.get(row), value: value.get(row), revision: revision.get(row), version: row + 1 };
    events.write(0, member.get(0), endNs.get(row) + watchLagNs, { kind: "put", ...event });
  }
  return events;
}

/** Evaluates the scenario with the code that evaluates a real run. */
function simulate(scenario: Scenario) {
  const operations = historyOf(scenario);
  const endNs = END_NS * (scenario.stretch ?? 1);
  const healthy = healthyPeriodOf(operations, CUT.startNs, PLAN);
  assert.ok(healthy !== null);
  const slowdowns = [...recentSlowdowns(operations, CUT.endNs, MEMBERS, healthy).values()].filter(Boolean);
  const events = [
    { atNs: 0, kind: "phase-started", phase: "steady" },
    { atNs: CUT.startNs, kind: "fault-injected", fault: "cut", members: ["n2"], description: "" },
    { atNs: CUT.endNs, kind: "fault-healed", fault: "cut" },
    { atNs: endNs, kind: "phase-ended", phase: "steady" },
    { atNs: endNs, kind: "recovery-probed", startNs: endNs, members: MEMBERS, failures: [], latency: { slowdowns } },
    ...(scenario.events ?? []),
  ].sort((a, b) => a.atNs - b.atNs);
  const recorder = { operations, watchEvents: watchEventsOf(operations, scenario), account: { entries: [] } };
  const recorded = {
    plan: { ...PLAN, phases: [{ ...PLAN.phases[0], durationMs: endNs / MS }] },
    registry: BUILT_IN,
    subject: { cluster: { members: MEMBERS.map((name) => ({ name })) }, machine: { warnings: [] } },
    load: { driver: { recorder }, saturated: [], cpu: [], appRecords: [], ...scenario.load },
    journal: { events, startedAt: new Date(0), nowNs: () => endNs },
  };
  const samples = samplesOfRun("r", recorded as unknown as Parameters<typeof samplesOfRun>[1]);
  const verdict = { staleness: [], stretchStaleness: stalenessIn(staleness(operations), [{ name: "cut", ...CUT }]) };
  const metrics = [...metricsOf(samples, verdict), metricOf("request.steady.capacity", capacityIn(samples), 1)];
  return { samples, verdict, metrics: new Map(metrics.map((metric) => [metric.name, metric])) };
}

/** One queue that serves 100 requests a second. */
const FALLS_BEHIND: Scenario = { serve: ({ index }) => (index + 1) * 10 * MS };
const FROZEN: Scenario = { serve: ({ dueNs }) => (isCut(dueNs) ? CUT.endNs : dueNs) + MS };
/** Latencies of 1 to 100 ms, each as often as the others. */
const UNIFORM: Scenario = { serve: ({ index, dueNs }) => dueNs + ((index % 100) + 1) * MS };
/** Puts start 10 ms late, and end 11 to 110 ms after they were due. Their events take another 20 ms. */
const WATCHED: Scenario = {
  serve: ({ index, dueNs }) => dueNs + ((index % 100) + 11) * MS,
  lateNs: 10 * MS,
  watchLagNs: 20 * MS,
};
const SLOW_FOR_GOOD: Scenario = { serve: ({ dueNs }) => dueNs + (dueNs < CUT.startNs ? 50 : 450) * MS };

/** The member refuses requests during the cut, and for 2 s after it. */
function refusing(refuser: string): Scenario {
  return {
    serve: ({ member, dueNs }) =>
      member === refuser && (isCut(dueNs) || isCut(dueNs - 2 * SECOND)) ? null : dueNs + MS,
  };
}

/** Each member uses a tenth of a core, and the largest grows from 100 MB by 1 MB a second. */
const BUSY: Scenario = {
  load: {
    cpu: [0, 10, 15, 30].map((second) => ({
      atNs: second * SECOND,
      members: Object.fromEntries(MEMBERS.map((member) => [member, 7 + second / 10])),
      residentBytes: [50e6, (100 + second) * 1e6, 60e6],
      clientMicros: 0,
    })),
  },
};

/**
 * The load began with a warm-up of 10 s. Each member uses `coldCores` for the first 5 s after it, two tenths of a core
 * until it is warm, and then one tenth. Its database grows by 1 MB a second.
 */
function warmingUp(coldCores: number): Scenario {
  const samples = Array.from({ length: END_NS / SECOND }, (_, second) => ({
    startNs: second * SECOND,
    endNs: (second + 1) * SECOND,
    cpuSeconds: second < 5 ? coldCores : second < 20 ? 0.2 : 0.1,
    residentBytes: 0,
    dbBytes: (second + 1) * 1e6,
  }));
  return {
    events: [{ atNs: -10 * SECOND, kind: "phase-started", phase: "warm-up" }],
    load: { server: { members: MEMBERS.map((member) => ({ member, process: samples, metrics: samples })) } },
  };
}

/** Nine terms begin during the cut, the last of which gets a leader after it. One more begins much later. */
const CAMPAIGNS: Scenario = {
  events: [
    { atNs: 0, kind: "leader", member: "n1", term: 2 },
    { atNs: 11 * SECOND, kind: "election", member: "n2", term: 5 },
    { atNs: 12 * SECOND, kind: "leader", member: "n3", term: 3 },
    { atNs: 14 * SECOND, kind: "election", member: "n2", term: 11 },
    { atNs: 16 * SECOND, kind: "leader", member: "n1", term: 11 },
    { atNs: 29 * SECOND, kind: "election", member: "n3", term: 12 },
  ],
};

/** The cut costs an instance its lock, and another one has it 3 s after the cut began. */
const HANDOVER: Scenario = {
  load: {
    appRecords: [
      { app: "app", instance: "a", kind: "acquired", atNs: SECOND },
      { app: "app", instance: "a", kind: "released", atNs: 12 * SECOND },
      { app: "app", instance: "b", kind: "acquired", atNs: 13 * SECOND },
      { app: "app", kind: "ended", atNs: END_NS },
    ],
  },
};

/** For ten minutes, each quantity of n2 grows by one unit a minute, and faultline's memory by two. */
function leaking(): Scenario {
  const samplesAt = (perMinute: number) =>
    Array.from({ length: 600 }, (_, second) => {
      const units = 50 + (perMinute * second) / 60;
      const span = { startNs: second * SECOND, endNs: (second + 1) * SECOND };
      return {
        ...span,
        cpuSeconds: 0,
        residentBytes: units * 1e6,
        dbInUseBytes: units * 1e3,
        openFiles: units,
        watchers: units * 10,
      };
    });
  const members = MEMBERS.map((member) => {
    const samples = samplesAt(member === "n2" ? 1 : 0);
    return { member, process: samples, metrics: samples };
  });
  return {
    stretch: 20,
    serve: ({ member, dueNs }) => dueNs + MS + (member === "n2" ? Math.round((dueNs * MS) / (60 * SECOND)) : 0),
    load: { server: { members, harness: samplesAt(2) } },
  };
}

type Case = readonly [scenario: Scenario, truths: Readonly<Record<string, number>>];

const CASES: Readonly<Record<MeasureName, readonly Case[]>> = {
  throughput: [
    [FALLS_BEHIND, { "put.run.throughput": 100, "request.cut.throughput": 100, "put@east.run.throughput": 200 / 3 }],
    [FROZEN, { "put.steady.throughput": RATE, "put.cut.throughput": 0, "put.after-cut.throughput": 400 }],
  ],
  errors: [
    [
      refusing("n3"),
      { "put.cut.errors": 1 / 3, "put@n3.cut.errors": 1, "put@east.cut.errors": 0.5, "put@west.cut.errors": 0 },
    ],
  ],
  percentile: [
    [UNIFORM, { "put.run.p50": 50 * MS, "put@west.run.p99": 99 * MS }],
    [FROZEN, { "put.cut.p90": 4.5 * SECOND }],
    [WATCHED, { "watch.run.p50": 80 * MS, "watch.run.p99": 129 * MS, "watch-lag.cut.p50": 20 * MS }],
  ],
  mean: [
    [UNIFORM, { "put.run.mean": 50.5 * MS }],
    [WATCHED, { "watch.run.mean": 80.5 * MS, "watch-lag.run.mean": 20 * MS }],
  ],
  max: [
    [FROZEN, { "put.steady.max": MS, "put.cut.max": 5 * SECOND }],
    [WATCHED, { "watch.cut.max": 130 * MS, "watch-lag.run.max": 20 * MS }],
  ],
  outage: [
    [FROZEN, { "put.cut.outage": 5 * SECOND }],
    [refusing("n2"), { "put.cut.outage": (2 * SECOND) / RATE, "put@west.cut.outage": 7 * SECOND }],
    [refusing("n3"), { "request@n3.run.outage": 7 * SECOND, "put@east.cut.outage": 10 * MS }],
  ],
  staleness: [
    [
      { reads: "untouched" },
      { "get-serializable.cut.staleness": 5 * SECOND, "get-serializable@east.cut.staleness": 0 },
    ],
  ],
  outdated: [
    [{ reads: "untouched" }, { "get-serializable.cut.outdated": 0 }],
    [{ reads: "written" }, { "get-serializable.cut.outdated": 1 / 3, "get-serializable@west.cut.outdated": 1 }],
  ],
  age: [
    [{ reads: "untouched" }, { "get-serializable.cut.age": 0 }],
    [{ reads: "written" }, { "get-serializable.cut.age": 5 * SECOND, "get-serializable@n1.cut.age": 0 }],
  ],
  capacity: [[refusing("n2"), { "request.steady.capacity": RATE - (7 * 100) / 30 }]],
  cpu: [[BUSY, { "request.steady.cpu": MS, "request.run.cpu": MS }]],
  "warm-cpu": [[warmingUp(0.4), { "request.after-cut.warm-cpu": MS, "request.run.warm-cpu": MS }]],
  "hit-rate": [
    [{ reads: "written" }, { "request.steady.hit-rate": 1, "request.run.hit-rate": 1 }],
    [{ reads: "untouched" }, { "request.run.hit-rate": 0 }],
  ],
  "db-size": [[warmingUp(0.4), { "member.cut.db-size": 15e6, "member.run.db-size": 30e6 }]],
  memory: [[BUSY, { "member.cut.memory": 115e6, "member.run.memory": 130e6 }]],
  "memory-growth": [[leaking(), { "member.run.memory-growth": 60e6, "harness.run.memory-growth": 120e6 }]],
  "open-files-growth": [[leaking(), { "member.run.open-files-growth": 60 }]],
  "watchers-growth": [[leaking(), { "member.run.watchers-growth": 600 }]],
  "db-size-growth": [[leaking(), { "member.run.db-size-growth": 60e3 }]],
  "latency-growth": [[leaking(), { "member.run.latency-growth": 60 * MS }]],
  elections: [[CAMPAIGNS, { "cluster.cut.elections": 9, "cluster.after-cut.elections": 1 }]],
  "elections-without-fault": [[CAMPAIGNS, { "cluster.run.elections-without-fault": 1 }]],
  recovery: [[refusing("n2"), { "request.run.recovery": 2 * SECOND }]],
  degradation: [
    [SLOW_FOR_GOOD, { "request.run.degradation": 400 * MS }],
    [FROZEN, { "request.run.degradation": 0 }],
  ],
  failover: [[HANDOVER, { "app.run.failover": 3 * SECOND }]],
};

for (const [measure, row] of Object.entries(MEASURES))
  test(`${measure} agrees with its true value`, () => {
    const cases = CASES[measure as MeasureName] ?? [];
    assert.ok(
      cases.some(([, truths]) => Object.values(truths).some((truth) => truth > 0)),
      "every measure needs a case whose true value is not 0",
    );
    const known = row.only === "comparisons" ? comparedMetrics(PLAN, PLAN.phases[0], knownMetrics) : knownMetrics(PLAN);
    for (const [scenario, truths] of cases) {
      const { metrics } = simulate(scenario);
      for (const [name, truth] of Object.entries(truths)) {
        assert.equal(measureOf(name), row, name);
        assert.equal(known.get(name), row.unit, `a threshold can name ${name}`);
        const value = metrics.get(name)?.value ?? Number.NaN;
        assert.ok(Math.abs(value - truth) <= TOLERANCE * truth, `${name} is ${value}, and the truth ${truth}`);
      }
    }
  });

test("a site that is cut off misses its own thresholds, and the summary names it", () => {
  const { samples, verdict } = simulate(refusing("n2"));
  const texts = ["put.cut.outage < 1s", "put@west.cut.outage < 1s", "put@east.cut.p50 < 1s", "put@west.cut.p50 < 1s"];
  const { thresholds } = readThresholds({ ...PLAN, thresholds: texts });
  const verdicts = evaluateRunThresholds(thresholds, samples, verdict).map((result) => result.verdict);
  assert.deepEqual(verdicts, ["met", "missed", "met", "inconclusive"]);
  assert.equal(worstPlaceTexts(samples)[0], "put@west.run.outage is 7.01 s, against 6.67 ms over all members");
  assert.deepEqual(worstPlaceTexts(simulate(FROZEN).samples), []);
});

test("a threshold on an unknown place, or on a measure that has none, is rejected", () => {
  const { errors } = readThresholds({
    ...PLAN,
    thresholds: ["put@north.run.p50 < 1s", "request@n1.run.cpu < 1s", "watch@n1.run.p50 < 1s", "put@.run.p50 < 1s"],
  });
  assert.equal(errors.length, 4);
  assert.match(errors[0]?.message ?? "", /the members and sites are east, n1, n2, n3, west$/);
});

test("a value that the load generator may have set has a caveat", () => {
  const serve = ({ dueNs }: Request): number => dueNs + 10 * MS;
  const { metrics } = simulate({ serve, lateNs: 5 * MS, load: { saturated: [{ phase: "steady", busyPercent: 99 }] } });
  assert.match(metrics.get("put@west.cut.p50")?.caveat ?? "", /scheduling delay/);
  assert.match(metrics.get("put.cut.throughput")?.caveat ?? "", /lower bound/);
  assert.ok([...simulate({ serve }).metrics.values()].every(({ caveat }) => caveat === undefined));
});

test("a threshold's line in the terminal has the caveat of its own metric", () => {
  const { samples, verdict, metrics } = simulate(WATCHED);
  const { thresholds } = readThresholds({ ...PLAN, thresholds: ["put.run.p50 < 1s", "put.run.errors < 1%"] });
  const results = evaluateRunThresholds(thresholds, samples, verdict);
  const text = verdictLines(gate(verdictOf({}), results, () => false, [...metrics.values()])).join("\n");
  assert.match(text, /met: put\.run\.p50 .*\(n = 9,000\); the load generator's scheduling delay/);
  assert.match(text, /met: put\.run\.errors .*\(n = 9,000\)$/m);
});

test("a cold interval has no warm CPU, and a warning if its cost is still falling", () => {
  const scenario = warmingUp(0.4);
  const { samples, metrics } = simulate(scenario);
  assert.equal(metrics.has("request.steady.warm-cpu"), false);
  assert.match(samples.environment.warnings.join(), /^steady was still warming up: a request took 2.0 times[^,]*$/);
  assert.deepEqual(simulate(warmingUp(0.24)).samples.environment.warnings, []);
  const restart = { atNs: CUT.endNs, kind: "member-started", member: "n2", pid: 1 } as const;
  const restarted = simulate({ ...scenario, events: [...(scenario.events ?? []), restart] });
  assert.equal(restarted.metrics.has("request.run.warm-cpu"), false);
});

test("a threshold is refused if its share exceeds 100 %, or if its interval can never be warm", () => {
  const errorOf = (text: string, changes: object = {}): string =>
    readThresholds({ ...PLAN, phases: [{ ...PLAN.phases[0], ...changes }], thresholds: [text] }).errors[0]?.message ??
    "";
  assert.match(errorOf("request.run.hit-rate > 150%"), /at most 100%/);
  assert.equal(errorOf("request.run.hit-rate >= 100%"), "");
  assert.equal(errorOf("request.run.unanswered < 101%"), "");
  assert.match(errorOf("request.run.warm-cpu < 1ms", { durationMs: 33_999 }), /after the first 30s/);
  assert.equal(errorOf("request.run.warm-cpu < 1ms", { durationMs: 34_000 }), "");
  assert.match(errorOf("request.cut.warm-cpu < 1ms", { durationMs: 60_000 }), /after the first 30s/);
  assert.equal(errorOf("request.run.warm-cpu < 1ms", { untilSteadyMs: 60_000 }), "");
});
