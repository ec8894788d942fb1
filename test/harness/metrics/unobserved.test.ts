/** Asks every measure of the store what it reports if nothing was observed, or if the observation was cut short. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Operations } from "../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../src/harness/history/watch-events.ts";
import { MEASURES } from "../../../src/harness/metrics/measures.ts";
import { metricsOf } from "../../../src/harness/metrics/metrics.ts";
import { samplesOf } from "../../../src/harness/metrics/samples.ts";
import { evaluateOverRuns, evaluateRunThresholds } from "../../../src/harness/metrics/thresholds.ts";
import type { Samples } from "../../../src/harness/model/samples.ts";
import { afterInterrupt, thresholdEvidence } from "../../../src/harness/run/evaluate/gate.ts";
import { END, fault, MEMBERS, S, scripted } from "./scripted-run.ts";

const PHASE = { name: "steady", loop: { kind: "open" }, durationMs: END * 1000, mix: { put: 1 }, measured: true };
const BEGUN = { atNs: 0, kind: "phase-started", phase: "steady" };
const HEALTHY = scripted({ every: 0.5 });
const CUT = fault("cut", 2, 5, { members: ["n3"] });

/** A run without requests, with this much else. */
function runWith(facts: object): Samples {
  const events = [BEGUN, ...CUT];
  const input = {
    phases: [PHASE],
    members: MEMBERS,
    events,
    cpu: [],
    durationNs: END * S,
    entries: [],
    environment: {},
  };
  return samplesOf({ ...input, ...facts }, new Operations(), new WatchEvents());
}

/** The result of a limit that any value meets. */
function resultOf(figure: string, samples: Samples) {
  const threshold = { text: figure, figure, comparison: "<", limit: Number.MAX_VALUE } as const;
  return evaluateRunThresholds([threshold], samples, { staleness: [] })[0];
}

function leases(...records: (readonly [action: string, at: number, ttlSeconds: number | null])[]): Samples {
  return runWith({
    leases: [["grant", 1, 2] as const, ...records].map(([action, at, ttlSeconds]) => ({
      lease: "a",
      action,
      member: "n1",
      startNs: at * S,
      endNs: at * S,
      outcome: ttlSeconds === null ? { kind: "failed", reason: "no leader" } : { kind: "ok", ttlSeconds },
    })),
  });
}

/** n1 has reported everything, and n2 nothing. */
const UNSCRAPED = {
  ...HEALTHY,
  withoutMetrics: ["n2"],
  total: {
    ...HEALTHY.total,
    dbBytes: 1,
    memory: { peakBytes: 1, readings: 1 },
    memberPeaks: [{ member: "n1", bytes: 1 }],
  },
  growth: ["memory", "open-files", "watchers", "db-size"].map((what) => ({
    measure: `${what}-growth`,
    member: "n1",
    perHour: 0,
    low: 0,
    high: 0,
    samples: 9,
    rise: { warmBytes: 1, endBytes: 1 },
  })),
};
const unscraped = (measure: string): CutShort => [
  `member.run.${measure}`,
  UNSCRAPED,
  /^\/metrics failed on member n2$/,
];

/** The watcher on n1 has got every event, and that on n2 none. */
const DEAF_WATCHER = {
  ...HEALTHY,
  total: { ...HEALTHY.total, watchDelivery: HEALTHY.total.requests.latency },
  timeline: { buckets: [{ watch: { n1: { ok: 9, p50Ns: 1 }, n2: { ok: 0, p50Ns: null, behindNs: S } } }] },
};
const deaf = (measure: string): CutShort => [`watch.run.${measure}`, DEAF_WATCHER, /^the watchers on n2 got no event$/];

/** A run in which the metric has a value that may be too low, and the reason that its threshold gives. */
type CutShort = readonly [metric: string, samples: Samples, reason: RegExp];

const OF_RESPONSES = "Every request is awaited until its deadline, and then counts as an error.";
const OF_READS = "It describes the reads that succeeded, and `errors` has the others.";
const ALL_MEMBERS = "It has no value unless every member was read throughout.";
const TERMS = "Terms are numbered, so a later poll counts those that earlier ones missed.";
const RESTORE = "It has no value unless the restore has ended.";

/** For each measure, how it can be cut short in a run that ends as planned, or why it cannot. */
const CUT_SHORT: Readonly<Record<string, CutShort | string>> = {
  throughput: OF_RESPONSES,
  capacity: OF_RESPONSES,
  errors: OF_RESPONSES,
  percentile: deaf("p50"),
  mean: deaf("mean"),
  max: deaf("max"),
  outage: ["put.run.outage", scripted({ serve: (_, at) => (at > 28 ? "error" : undefined) }), /had not ended/],
  staleness: OF_READS,
  outdated: OF_READS,
  age: OF_READS,
  cpu: ALL_MEMBERS,
  "warm-cpu": ALL_MEMBERS,
  "hit-rate": OF_READS,
  "db-size": unscraped("db-size"),
  memory: unscraped("memory"),
  "memory-growth": unscraped("memory-growth"),
  "memory-rise": unscraped("memory-rise"),
  "open-files-growth": unscraped("open-files-growth"),
  "watchers-growth": unscraped("watchers-growth"),
  "db-size-growth": unscraped("db-size-growth"),
  "latency-growth": "It is fitted to the requests that succeeded, and `errors` has the others.",
  elections: TERMS,
  "elections-without-fault": TERMS,
  "leader-overlap": [
    "cluster.run.leader-overlap",
    runWith({
      server: {
        members: MEMBERS.map((member) => ({
          member,
          process: [],
          metrics: [{ startNs: 0, endNs: S, role: "leader" }],
        })),
      },
    }),
    /recorded too rarely/,
  ],
  "lease-overrun": ["cluster.run.lease-overrun", leases(["time-to-live", 9, 0]), /never seen to expire/],
  "lost-leases": [
    "cluster.run.lost-leases",
    leases(["keepalive", 2, null], ["keepalive", 3.5, null]),
    /keepalives of 1 lease were still failing/,
  ],
  "catch-up": [
    "member.run.catch-up",
    runWith({
      events: [
        BEGUN,
        ...CUT,
        { atNs: 6 * S, kind: "caught-up", members: ["n3"] },
        ...fault("late", 20, 31, { members: ["n2"] }),
      ],
    }),
    /n2 was still behind/,
  ],
  recovery: [
    "request.run.recovery",
    scripted({
      every: 0.5,
      events: [...CUT, { atNs: 5 * S, kind: "member-refused", member: "n3" }],
      probed: ["n1", "n2"],
    }),
    /n3 never came back/,
  ],
  degradation: "It has no value unless the probe had enough successes before and after the faults.",
  "lost-writes": RESTORE,
  "lost-revisions": RESTORE,
  downtime: RESTORE,
};

const OF_STORE = Object.entries(MEASURES).filter(([, { subjects }]) => !subjects.includes("application"));

test("a run that observed nothing has no metric", () => {
  assert.deepEqual(metricsOf(runWith({}), { staleness: [] }), []);
});

for (const [name, row] of OF_STORE)
  test(`${name} meets no limit with what was not observed`, () => {
    const figures = row.subjects.map(
      (subject) =>
        `${{ class: "put", serializable: "get-serializable", workload: "list" }[subject] ?? subject}.run.${name === "percentile" ? "p50" : name}`,
    );
    const nothing = runWith({});
    for (const figure of figures) assert.equal(resultOf(figure, nothing).verdict, "inconclusive", figure);

    const met = figures.map((figure) => ({ figure, comparison: "<", verdict: "met" }));
    const halfDone = [{ phase: PHASE, name: "steady", faults: [], startNs: 0, endNs: (END / 2) * S }];
    for (const { verdict } of afterInterrupt(met, { phases: [PHASE], faults: [] }, halfDone))
      assert.equal(verdict, "inconclusive");

    const answer = CUT_SHORT[name];
    assert.ok(answer !== undefined, "every measure must say how its observation can be cut short, or why it cannot");
    assert.equal(typeof answer === "string", row.qualifiers === undefined);
    if (typeof answer === "string") return;
    const [figure, samples, reason] = answer;
    const result = resultOf(figure, samples);
    assert.deepEqual([result.verdict, result.value === null], ["inconclusive", false]);
    assert.match(result.reason, reason);
    assert.ok(thresholdEvidence(result).summary.endsWith(result.reason));
  });

test("a lease that was seen to expire, or to be renewed in the end, leaves no doubt", () => {
  const expired = leases(["time-to-live", 9, 0], ["time-to-live", 10, -1]);
  assert.equal(resultOf("cluster.run.lease-overrun", expired).verdict, "met");
  const renewed = leases(["keepalive", 2, null], ["keepalive", 3.5, null], ["keepalive", 4, 2]);
  assert.equal(resultOf("cluster.run.lost-leases", renewed).verdict, "met");
});

test("events that one side never got leave a maximum undecided over all members, but not a median", () => {
  const side = { name: "hit", members: ["n3"], classes: [], outagesNs: {}, missingEvents: 1 };
  const samples = { ...HEALTHY, total: { ...DEAF_WATCHER.total, sides: [side] } };
  assert.equal(resultOf("watch.run.max", samples).verdict, "inconclusive");
  assert.equal(resultOf("watch.run.p50", samples).verdict, "met");
});

test("the worst of several runs is unknown if one of them was cut short", () => {
  const [figure, samples] = CUT_SHORT["outage"];
  const results = [resultOf(figure, HEALTHY), resultOf(figure, samples)];
  assert.equal(evaluateOverRuns(results[0], results).verdict, "inconclusive");
});
