/** Holds every measure against a simulated store whose true values are known by construction. No real time passes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { checkDocument } from "../../../src/commands/run/verdict-document.ts";
import { terminalText } from "../../../src/commands/shared/outcome-text.ts";
import { comparedMetrics } from "../../../src/harness/bench/compare/limits.ts";
import { runOpenLoop } from "../../../src/harness/load/loops.ts";
import { Arrivals } from "../../../src/harness/load/schedule.ts";
import { knownMetrics } from "../../../src/harness/metrics/known.ts";
import { MEASURES, type MeasureName, measureOf } from "../../../src/harness/metrics/measures.ts";
import { samplesOf } from "../../../src/harness/metrics/samples.ts";
import { evaluateRunThresholds, readThresholds } from "../../../src/harness/metrics/thresholds.ts";
import { rowOf } from "../../../src/harness/model/qualifier-kinds.ts";
import { applicationImpacts } from "../../../src/harness/report/text/impact/applications.ts";
import { worstPlaceTexts } from "../../../src/harness/report/text/places.ts";
import { gate } from "../../../src/harness/run/evaluate/gate.ts";
import { Bench } from "../load/manual.ts";
import { verdictOf } from "../reproduce/failures.ts";
import {
  BUSY,
  CAMPAIGNS,
  CUT,
  CUT_AGAIN,
  CUT_UNDER_DELAY,
  calling,
  FALLS_BEHIND,
  FROZEN,
  HANDOVER,
  LEASES,
  leaking,
  MS,
  PLAN,
  RATE,
  RESTORED,
  type Request,
  refusing,
  type Scenario,
  SECOND,
  SLOW_FOR_GOOD,
  SPARSE,
  simulate,
  TWO_LEADERS,
  UNIFORM,
  WATCHED,
  warmingUp,
} from "./simulated-store.ts";

/** A histogram is exact to 0.4 %, and each member gets a request every 10 ms. */
const TOLERANCE = 0.01;

// A scenario is simulated once, however many measures it serves.
const CALLING = calling();
const LEAKING = leaking();
const N2_REFUSES = refusing("n2");
const N3_REFUSES = refusing("n3");
const WARMING_UP = warmingUp(0.4);
const READS_UNTOUCHED = { reads: "untouched" };
const READS_WRITTEN = { reads: "written" };
const LISTS_UNTOUCHED = { reads: "a", rangeEnd: "written" };
const LISTS_WRITTEN = { reads: "a", rangeEnd: "z" };

type Case = readonly [scenario: Scenario, truths: Readonly<Record<string, number>>];

const CASES: Readonly<Record<MeasureName, readonly Case[]>> = {
  throughput: [
    [FALLS_BEHIND, { "put.run.throughput": 100, "request.cut.throughput": 100, "put@east.run.throughput": 200 / 3 }],
    [FROZEN, { "put.steady.throughput": RATE, "put.cut.throughput": 0, "put.after-cut.throughput": 400 }],
  ],
  errors: [
    [
      N3_REFUSES,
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
    [N2_REFUSES, { "put.cut.outage": (2 * SECOND) / RATE, "put@west.cut.outage": 7 * SECOND }],
    [N3_REFUSES, { "request@n3.run.outage": 7 * SECOND, "put@east.cut.outage": 10 * MS }],
    [SPARSE, { "put@n2.run.outage": 400 * MS, "put@n1.run.outage": 0, "put.steady.outage": 0 }],
  ],
  staleness: [
    [READS_UNTOUCHED, { "get-serializable.cut.staleness": 5 * SECOND, "get-serializable@east.cut.staleness": 0 }],
    [LISTS_UNTOUCHED, { "range-serializable.cut.staleness": 5 * SECOND, "range-serializable@east.cut.staleness": 0 }],
  ],
  outdated: [
    [READS_UNTOUCHED, { "get-serializable.cut.outdated": 0 }],
    [READS_WRITTEN, { "get-serializable.cut.outdated": 1 / 3, "get-serializable@west.cut.outdated": 1 }],
    [LISTS_UNTOUCHED, { "range-serializable.cut.outdated": 0 }],
    [LISTS_WRITTEN, { "range-serializable.cut.outdated": 1 / 3, "range-serializable@west.cut.outdated": 1 }],
  ],
  age: [
    [READS_UNTOUCHED, { "get-serializable.cut.age": 0 }],
    [READS_WRITTEN, { "get-serializable.cut.age": 5 * SECOND, "get-serializable@n1.cut.age": 0 }],
    [LISTS_UNTOUCHED, { "range-serializable.cut.age": 0 }],
    [LISTS_WRITTEN, { "range-serializable.cut.age": 5 * SECOND, "range-serializable@n1.cut.age": 0 }],
  ],
  capacity: [[N2_REFUSES, { "request.steady.capacity": RATE - (7 * 100) / 30 }]],
  cpu: [[BUSY, { "request.steady.cpu": MS, "request.run.cpu": MS }]],
  "warm-cpu": [[WARMING_UP, { "request.after-cut.warm-cpu": MS, "request.run.warm-cpu": MS }]],
  "hit-rate": [
    [READS_WRITTEN, { "request.steady.hit-rate": 1, "request.run.hit-rate": 1 }],
    [READS_UNTOUCHED, { "request.run.hit-rate": 0 }],
  ],
  "db-size": [[WARMING_UP, { "member.cut.db-size": 15e6, "member.run.db-size": 30e6 }]],
  memory: [[BUSY, { "member.cut.memory": 115e6, "member.run.memory": 130e6 }]],
  "memory-growth": [[LEAKING, { "member.run.memory-growth": 60e6, "harness.run.memory-growth": 120e6 }]],
  // The first and the last two minutes after the warm-up of 150 s are 5.5 minutes apart.
  "memory-rise": [[LEAKING, { "member.run.memory-rise": 5.5 / 500 }]],
  "open-files-growth": [[LEAKING, { "member.run.open-files-growth": 60 }]],
  "watchers-growth": [[LEAKING, { "member.run.watchers-growth": 600 }]],
  "db-size-growth": [[LEAKING, { "member.run.db-size-growth": 60e3 }]],
  "latency-growth": [[LEAKING, { "member.run.latency-growth": 60 * MS }]],
  elections: [[CAMPAIGNS, { "cluster.cut.elections": 9, "cluster.after-cut.elections": 1 }]],
  "elections-without-fault": [[CAMPAIGNS, { "cluster.run.elections-without-fault": 1 }]],
  "leader-overlap": [[TWO_LEADERS, { "cluster.run.leader-overlap": 3 * SECOND }]],
  "lease-overrun": [[LEASES, { "cluster.run.lease-overrun": 7 * SECOND }]],
  "lost-leases": [[LEASES, { "cluster.run.lost-leases": 1 }]],
  "catch-up": [
    [TWO_LEADERS, { "member.run.catch-up": 3 * SECOND }],
    [CUT_UNDER_DELAY, { "member.run.catch-up": 3 * SECOND }],
    [CUT_AGAIN, { "member.run.catch-up": 4 * SECOND }],
  ],
  recovery: [
    [N2_REFUSES, { "request.run.recovery": 2 * SECOND }],
    [CUT_UNDER_DELAY, { "request.run.recovery": 2 * SECOND }],
    [CUT_AGAIN, { "request.run.recovery": 3 * SECOND }],
  ],
  degradation: [
    // The rise of 400 ms, less three round trips between the sites.
    [SLOW_FOR_GOOD, { "request.run.degradation": (400 - 3 * PLAN.topology.rttMs) * MS }],
    [FROZEN, { "request.run.degradation": 0 }],
  ],
  "lost-writes": [[RESTORED, { "cluster.run.lost-writes": 40 }]],
  "lost-revisions": [[RESTORED, { "cluster.run.lost-revisions": 55 }]],
  downtime: [[RESTORED, { "cluster.run.downtime": 2 * SECOND }]],
  failover: [[HANDOVER, { "app.run.failover": 3 * SECOND }]],
  "call-rate": [[CALLING, { "app.steady.call-rate": 100, "app.cut.call-rate": 50 }]],
  "call-errors": [
    [CALLING, { "app.steady.call-errors": 0, "app.cut.call-errors": 0.5, "app.run.call-errors": 1 / 12 }],
  ],
  "call-timeouts": [[CALLING, { "app.steady.call-timeouts": 0, "app.cut.call-timeouts": 0.25 }]],
  "call-outage": [[CALLING, { "app.steady.call-outage": 10 * MS, "app.cut.call-outage": 5 * SECOND }]],
  "call-p50": [[CALLING, { "app.cut.call-p50": 5 * MS }]],
  "call-p99": [[CALLING, { "app.run.call-p99": 10 * MS }]],
  "call-max": [[CALLING, { "app.after-cut.call-max": 10 * MS }]],
  "view-lag": [[CALLING, { "app.cut.view-lag": 5 * SECOND }]],
  "lost-holds": [[CALLING, { "app.steady.lost-holds": 0, "app.cut.lost-holds": 1 }]],
};

const RESTORING_PLAN = {
  ...PLAN,
  leases: { count: 1, keepAliveEveryMs: 1000 },
  faults: PLAN.faults.map((planned) => ({
    ...planned,
    fault: { kind: "restore", from: "backup", member: "leader", bump: false },
  })),
};

for (const [measure, row] of Object.entries(MEASURES))
  test(`${measure} agrees with its true value`, () => {
    const cases = CASES[measure as MeasureName] ?? [];
    assert.ok(
      cases.some(([, truths]) => Object.values(truths).some((truth) => truth > 0)),
      "every measure needs a case whose true value is not 0",
    );
    const known =
      row.only === "comparisons" ? comparedMetrics(PLAN, PLAN.phases[0], knownMetrics) : knownMetrics(RESTORING_PLAN);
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

const SERVICE_MS = 0.7;
const LOAD_MS = 10_000;

/** Runs the real open loop, with timers as coarse as Node's, against a store that takes `SERVICE_MS`. */
function paced({ rate, arrivals = "even", frozen = null, freezeMs = 1000, settings = {} }) {
  const bench = new Bench(5000);
  const { clock, recorder } = bench;
  const freeze = { startMs: 4000, endMs: 4000 + freezeMs };
  bench.serve = (done) => {
    const isFrozen = frozen === "store" && clock.nowMs >= freeze.startMs && clock.nowMs < freeze.endMs;
    clock.after((isFrozen ? freeze.endMs - clock.nowMs : 0) + SERVICE_MS, () => bench.answer(done));
  };
  const coarse = { after: (delayMs, action) => clock.after(Math.ceil(delayMs) + 0.07, action) };
  const loop = { kind: "open", ratePerSecond: rate, arrivals };
  const durationNs = LOAD_MS * MS;
  const schedule = new Arrivals(loop, durationNs, new Prng(1));
  runOpenLoop({ ...bench.options, clock: coarse }, bench.source(), schedule, () => 0, durationNs);
  clock.advanceTo(freeze.startMs);
  if (frozen === "generator") clock.nowMs = freeze.endMs;
  clock.advanceTo(2 * LOAD_MS);
  const phases = [{ name: "p", loop, durationMs: LOAD_MS, mix: { put: 1 }, measured: true }];
  const events = [
    { atNs: 0, kind: "phase-started", phase: "p" },
    { atNs: durationNs, kind: "phase-ended", phase: "p" },
  ];
  const run = { phases, events, durationNs, cpu: [], environment: {}, ...settings };
  const samples = samplesOf(run, recorder.operations, recorder.watchEvents);
  return { ...samples, latency: samples.total.requests.latency };
}

function assertNear(value: number, truth: number): void {
  assert.ok(Math.abs(value - truth) <= TOLERANCE * truth, `${value} is not ${truth}`);
}

for (const rate of [200, 2000]) {
  test(`at ${rate}/s, the median is the store's, and the timer's granularity shows only as scheduling delay`, () => {
    for (const arrivals of ["even", "poisson"]) {
      const { latency, startLag, timeline } = paced({ rate, arrivals });
      assertNear(latency.p50Ns, SERVICE_MS * MS);
      assertNear(timeline.buckets[1].classes.put.p50Ns, SERVICE_MS * MS);
      assert.equal(latency.indicative, undefined);
      assert.ok(startLag.p50Ns > 0.1 * latency.p50Ns);
    }
  });

  // The slowest 1 % of ten seconds were due in the first 100 ms of the freeze.
  test(`at ${rate}/s, a freeze of one second sets the p99, which is marked if the generator froze`, () => {
    for (const frozen of ["store", "generator"]) {
      const { latency } = paced({ rate, frozen });
      assertNear(latency.p99Ns, 900 * MS);
      assertNear(latency.maxNs, SECOND);
      assert.equal(latency.indicative?.includes("p99") ?? false, frozen === "generator");
    }
  });
}

test("a request counts from its sending only as long as it is at most 2 ms late", () => {
  const medianOf = (lateNs: number, subject: string): number => {
    const { metrics } = simulate({ lateNs, serve: ({ dueNs }) => dueNs + lateNs + MS, watchLagNs: 0 });
    return metrics.get(`${subject}.run.p50`).value;
  };
  for (const subject of ["put", "watch"]) {
    assertNear(medianOf(2 * MS, subject), MS);
    assertNear(medianOf(2 * MS + 1, subject), 3 * MS);
  }
});

test("the mean is marked if a few late requests raise it, although the mean delay is small", () => {
  const { latency, startLag } = paced({ rate: 200, frozen: "generator", freezeMs: 80 });
  assert.ok(latency.meanNs > 1.2 * SERVICE_MS * MS && startLag.meanNs < 2 * MS);
  assert.deepEqual(latency.indicative, ["mean", "max"]);
});

test("the history of an earlier release can be measured by its own method", () => {
  const { latency, startLag } = paced({ rate: 200, settings: { granularityNs: 0 } });
  assertNear(latency.p50Ns, SERVICE_MS * MS + startLag.p50Ns);
});

test("a site that is cut off misses its own thresholds, and the summary names it", () => {
  const { samples, verdict } = simulate(N2_REFUSES);
  const texts = ["put.cut.outage < 1s", "put@west.cut.outage < 1s", "put@east.cut.p50 < 1s", "put@west.cut.p50 < 1s"];
  const { thresholds } = readThresholds({ ...PLAN, thresholds: texts });
  const verdicts = evaluateRunThresholds(thresholds, samples, verdict).map((result) => result.verdict);
  assert.deepEqual(verdicts, ["met", "missed", "met", "inconclusive"]);
  assert.equal(worstPlaceTexts(samples)[0], "The put outage through west was 7.01 s, against 6.67 ms over all members");
  assert.deepEqual(worstPlaceTexts(simulate(FROZEN).samples), []);
});

test("a member that serves nothing is not described in words that a put's outage could contradict", () => {
  const { samples } = simulate(N2_REFUSES);
  const places = samples.total.places.map((place) => (place.name === "n1" ? { ...place, outageNs: 60e9 } : place));
  const [text] = worstPlaceTexts({ ...samples, total: { ...samples.total, places } });
  assert.match(text, /^The longest time without any successful request through n1 was /);
});

test("a threshold names a member up to the first dot, and is undecided if the run has no such member", () => {
  const { samples, verdict } = simulate(N2_REFUSES);
  const renamed = JSON.parse(JSON.stringify(samples).replaceAll('"n2"', '"db.example.org"'));
  const texts = ["put@db.cut.outage < 1s", "put@db.run.outage < 30s", "put@n2.run.outage < 30s"];
  const { thresholds } = readThresholds({ ...PLAN, target: { kind: "endpoints", endpoints: [] }, thresholds: texts });
  const results = evaluateRunThresholds(thresholds, renamed, verdict);
  assert.deepEqual(
    results.map((result) => result.verdict),
    ["missed", "met", "inconclusive"],
  );
  assert.equal(results[2]?.reason, "the load goes to db, east, n1, n3, west, not to n2");
});

test("the result says which holder could not keep its lease", () => {
  const [{ also: _, ...gravest }] = applicationImpacts(simulate(CALLING).samples);
  assert.deepEqual(gravest, {
    label: "holder",
    text: "app-n1 could not keep a lease or key, and lost 1 hold during cut",
    metric: "app.cut.lost-holds",
  });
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
  const { metrics } = simulate({
    serve,
    lateNs: 5 * MS,
    load: { saturated: [{ kind: "generator-saturated", phase: "steady", busyPercent: 99 }] },
  });
  assert.match(metrics.get("put@west.cut.p50")?.caveat ?? "", /scheduling delay/);
  assert.match(metrics.get("put.cut.throughput")?.caveat ?? "", /lower bound/);
  assert.ok([...simulate({ serve }).metrics.values()].every(({ caveat }) => caveat === undefined));
});

test("a threshold's line in the terminal has the caveat of its own metric", () => {
  const { samples, verdict, metrics } = simulate(WATCHED);
  const { thresholds } = readThresholds({ ...PLAN, thresholds: ["put.run.p50 < 1s", "put.run.errors < 1%"] });
  const results = evaluateRunThresholds(thresholds, samples, verdict);
  const text = terminalText(
    checkDocument(
      gate(verdictOf({}), results, ({ figure }) => ({ qualifiers: metrics.get(figure)?.qualifiers })),
      null,
    ),
    { verbose: true },
  );
  assert.match(text, /met: put\.run\.p50 .*\(n = 9,000\); the load generator's scheduling delay/);
  assert.match(text, /met: put\.run\.errors .*\(n = 9,000\)$/m);
});

test("a cold interval has no warm CPU, and a warning if its cost is still falling", () => {
  const scenario = WARMING_UP;
  const { samples, metrics } = simulate(scenario);
  assert.equal(metrics.has("request.steady.warm-cpu"), false);
  assert.match(
    samples.environment.qualifiers.map((one) => rowOf(one).text).join(),
    /^steady was still warming up: a request took 2.0 times[^,]*$/,
  );
  assert.deepEqual(simulate(warmingUp(0.24)).samples.environment.qualifiers, undefined);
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
  assert.equal(errorOf("request.run.errors < 101%"), "");
  assert.match(errorOf("request.run.warm-cpu < 1ms", { durationMs: 33_999 }), /after the first 30s/);
  assert.equal(errorOf("request.run.warm-cpu < 1ms", { durationMs: 34_000 }), "");
  assert.match(errorOf("request.cut.warm-cpu < 1ms", { durationMs: 60_000 }), /after the first 30s/);
  assert.equal(errorOf("request.run.warm-cpu < 1ms", { untilSteadyMs: 60_000 }), "");
});
