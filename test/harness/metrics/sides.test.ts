/** Holds the two sides of a fault, and the outputs that show them, against a history whose values are known. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { sum } from "../../../src/base/sum.ts";
import { summarySections } from "../../../src/commands/run/summary.ts";
import { terminalText } from "../../../src/commands/shared/outcome-text.ts";
import { disturbancesOf } from "../../../src/harness/bench/read-modes/disturbance.ts";
import { observationsOf, serviceOf } from "../../../src/harness/bench/read-modes/observations.ts";
import { mergeEpochs } from "../../../src/harness/checks/epochs/merge.ts";
import { sideStalenessIn, staleness, stalenessIn } from "../../../src/harness/checks/staleness.ts";
import { missingEventsText } from "../../../src/harness/metrics/lower-bounds.ts";
import { metricsOf } from "../../../src/harness/metrics/metrics.ts";
import { SamplesAccumulator } from "../../../src/harness/metrics/samples.ts";
import { SplitTracker } from "../../../src/harness/metrics/splits.ts";
import { evaluateRunThresholds, readThresholds } from "../../../src/harness/metrics/thresholds.ts";
import { decideOutcome } from "../../../src/harness/model/outcome.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { periodsOf, periodTable, periodTitle } from "../../../src/harness/report/run/periods.ts";
import { watchPlots } from "../../../src/harness/report/run/request-plots.ts";
import { faultPeriodsOf } from "../../../src/harness/report/service/periods.ts";
import { measuredSentences } from "../../../src/harness/report/text/measured/sentences.ts";
import { checkSettingsOf } from "../../../src/harness/run/evaluate/check-settings.ts";
import { thresholdEvidence } from "../../../src/harness/run/evaluate/gate.ts";
import { samplesSettingsOf } from "../../../src/harness/run/evaluate/samples.ts";
import { runDocument } from "../../commands/golden/screens.ts";
import { slowTest } from "../../support/effort.ts";
import { verdictOf } from "../reproduce/failures.ts";
import { simulate } from "./simulated-store.ts";
import { type Cut, DEADLINE_NS, END_NS, MEMBERS, MS, SECOND, SplitStore } from "./split-store.ts";

const PLAN_TEXT = `name: p
phases:
  - name: steady
    open: { ratePerSecond: 180 }
    duration: 60s
    mix: { put: 1, get-linearizable: 1, get-serializable: 1 }
faults: [{ name: cut, partition: { isolate: leader }, at: 10s, duration: 8s }]`;
const PLAN = parsePlan(PLAN_TEXT, "p", () => 1, BUILT_IN);
const ONCE: readonly Cut[] = [["cut", ["n2"], 10, 18]];
const TWICE: readonly Cut[] = [...ONCE, ["cut", ["n3"], 30, 34]];
/** A histogram is exact to 0.4 %, and requests are 50 ms apart. */
const TOLERANCE = 0.02;

function measure(
  cuts: readonly Cut[],
  {
    epochNs = END_NS,
    settings = samplesSettingsOf(PLAN),
    otherEvents = [],
    lostAfterNs = Infinity,
    lengthNs = END_NS,
  } = {},
) {
  const store = new SplitStore(cuts, otherEvents, lostAfterNs, lengthNs);
  const accumulator = new SamplesAccumulator(settings);
  let checked = null;
  let carried: unknown;
  for (let untilNs = epochNs; untilNs <= lengthNs; untilNs += epochNs) {
    const segment = store.segment(untilNs - epochNs, untilNs);
    accumulator.add(segment);
    const { intervals } = checkSettingsOf(PLAN, BUILT_IN, { events: segment.events, durationNs: untilNs });
    const carry = (state: unknown): void => {
      carried = state;
    };
    const lags = staleness(segment.operations, { isLast: untilNs === lengthNs, untilNs, carried, carry });
    const stretchStaleness = stalenessIn(lags, intervals);
    const sideStaleness = sideStalenessIn(lags, intervals);
    checked = mergeEpochs(checked, {
      checks: [],
      staleness: [],
      stretchStaleness,
      sideStaleness,
      readsVerdict: "valid",
    });
  }
  const facts = {
    run: "r",
    command: "faultline run p",
    environment: { target: "ts", proxy: "embedded" },
    unsent: 0,
    cpu: [],
  };
  const samples = accumulator.samples({ ...facts, events: store.events, durationNs: lengthNs });
  const verdict = {
    ...verdictOf({}),
    stretchStaleness: checked.stretchStaleness,
    sideStaleness: checked.sideStaleness,
  };
  const values = new Map(metricsOf(samples, verdict).map(({ name, value }) => [name, value]));
  return { samples, verdict, values, titles: periodsOf(samples, verdict).map(periodTitle).slice(1) };
}

function assertValues({ values }, truths: Readonly<Record<string, number>>): void {
  for (const [name, truth] of Object.entries(truths)) {
    const value = values.get(name);
    assert.ok(Math.abs(value - truth) <= TOLERANCE * truth, `${name} is ${value}, and the truth ${truth}`);
  }
}

function resultsOf({ samples, verdict }, texts: readonly string[]) {
  const { thresholds, errors } = readThresholds({ ...PLAN, thresholds: texts });
  assert.deepEqual(errors, []);
  return evaluateRunThresholds(thresholds, samples, verdict);
}

function verdictsOf(run, texts: readonly string[]): readonly string[] {
  return resultsOf(run, texts).map(({ verdict }) => verdict);
}

const PARTITIONED = measure(ONCE);

test("each side has its own throughput, errors, latency, outage and staleness", () => {
  assertValues(PARTITIONED, {
    "put@hit.cut.throughput": 0,
    "put@hit.cut.errors": 6 / 8,
    "put@hit.cut.outage": 8 * SECOND,
    "get-serializable@hit.cut.throughput": 20,
    "get-serializable@hit.cut.staleness": 8 * SECOND,
    "put@others.cut.throughput": 40,
    "put@others.cut.outage": 0,
    "request@others.cut.errors": 0,
    "request@others.cut.max": 2 * MS,
    "get-serializable@others.cut.staleness": 0,
  });
});

test("a put that hung at the isolated member counts against neither side's watchers, even if the heal saved it", () => {
  assertValues(PARTITIONED, {
    "watch.cut.max": 8 * SECOND,
    "watch@others.cut.max": 5 * MS,
    "watch-lag@others.cut.max": 3 * MS,
    // The puts that count waited between 0.2 s and 8 s.
    "watch@hit.cut.p50": 4.1 * SECOND,
  });
  const { series } = watchPlots(PARTITIONED.samples.timeline).lag;
  const values = new Map(series.map(({ label, points }) => [label, Math.max(...points.map(([, ns]) => ns))]));
  assertValues({ values }, { n1: 3 * MS, n2: 8 * SECOND, n3: 3 * MS });
});

slowTest("nor does such a put count if the heal is recorded a little after it took effect", () => {
  const run = measure([["nemesis", ["n2"], 10, 18.1], ...ONCE]);
  assertValues(run, { "put@hit.run.max": 1.95 * SECOND, "watch@others.run.max": 5 * MS });
});

test("nor if the heal ends the last phase", () => {
  assertValues(measure([["cut", ["n2"], 52, 60]]), {
    "put@hit.cut.max": 1.95 * SECOND,
    "watch@others.cut.max": 5 * MS,
  });
});

slowTest("a side's watch latency cannot pass if some of its events never arrived", () => {
  const texts = ["watch@hit.cut.max < 10s", "watch-lag@hit.run.p50 < 10s", "watch@hit.cut.max < 1s"];
  assert.deepEqual(verdictsOf(PARTITIONED, texts), ["met", "met", "missed"]);
  for (const epochNs of [END_NS, 3 * SECOND]) {
    const lossy = measure(ONCE, { lostAfterNs: 11 * SECOND, epochNs });
    assert.deepEqual(verdictsOf(lossy, texts), ["inconclusive", "inconclusive", "missed"]);
    assert.deepEqual(verdictsOf(lossy, ["watch@others.cut.max < 1s"]), ["met"]);
    // The others acknowledged 40 puts a second, from 11 s until 0.2 s before the heal.
    assert.match(resultsOf(lossy, texts)[0].reason, /^272 /);
  }
});

slowTest(
  "events that arrive after their puts were released count against neither side, and bound only the hit one",
  () => {
    const cuts: readonly Cut[] = [
      ["cut", ["n2"], 10, 190],
      ["again", ["n2"], 35, 45],
    ];
    const long = measure(cuts, { epochNs: 20 * SECOND, lengthNs: 200 * SECOND });
    assert.deepEqual(verdictsOf(long, ["watch@others.run.max < 1s", "watch@hit.run.max < 300s"]), [
      "met",
      "inconclusive",
    ]);
  },
);

slowTest("a side's outage cannot pass if only the heal ended it", () => {
  const texts = [
    "put@hit.cut.outage < 10s",
    "put@hit.run.outage < 3s",
    "put@hit.run.outage > 3s",
    "put@others.run.outage < 10s",
    "request@hit.run.outage < 10s",
  ];
  const expected = ["inconclusive", "missed", "met", "met", "met"];
  assert.deepEqual(verdictsOf(PARTITIONED, texts), expected);
  assert.match(resultsOf(PARTITIONED, texts)[0].reason, /\bheal\b/);

  const outageOf = (healedAt: number) =>
    verdictsOf(measure([["nemesis", ["n2"], 10, healedAt], ...ONCE]), ["put@hit.run.outage < 10s"]);
  assert.deepEqual(outageOf(18.1), ["inconclusive"]);
  assert.deepEqual(outageOf(19), ["met"]);
});

test("an outage until the heal gets advice that a correct store can follow, and nothing on other metrics", () => {
  const evidence = thresholdEvidence(resultsOf(PARTITIONED, ["put@hit.run.outage < 10s"])[0]);
  const outcome = decideOutcome([], [{ ...evidence, qualifiers: [{ kind: "lower-bound" }] }]);
  const text = terminalText({ name: "own", headline: evidence.summary, outcome, json: {}, sections: [] });
  assert.match(text, /Cause: lower-bound\..*\n\nnext .*the other side.*request\.run\.recovery/);
  assert.doesNotMatch(text, /watch|application|Caveat/);
});

test("bench read-modes finds the same watch latency and staleness in the same history", () => {
  const history = { ...new SplitStore(ONCE).segment(0, END_NS), header: { members: MEMBERS, initialRevision: 1 } };
  const healNs = 18 * SECOND;
  const during = observationsOf(history, 10 * SECOND, DEADLINE_NS).filter(({ atNs }) => atNs < healNs);
  const service = (mode: string, members: readonly string[]) => {
    const own = during.filter((one) => one.mode === mode && members.includes(one.member));
    return serviceOf(own, healNs - DEADLINE_NS, healNs, disturbancesOf({}, 0));
  };
  assertValues(PARTITIONED, {
    "watch@others.cut.p50": service("watch", ["n1", "n3"]).p50Ns,
    "get-serializable@hit.cut.staleness": service("serializable", ["n2"]).staleNs,
  });
});

test("a member changes sides when a fault repeats, and the outages do not add up", () => {
  const run = measure(TWICE);
  assertValues(run, {
    "put@hit.cut.errors": (6 + 2) / 12,
    "put@hit.cut.outage": 8 * SECOND,
    "put@others.run.throughput": 40,
    "put@others.run.errors": 0,
    "put@others.run.outage": 0,
    "watch@others.run.max": 5 * MS,
    "get-serializable@others.run.staleness": 0,
  });
  assert.deepEqual(run.titles, ["during faults, hit members", "during faults, the others"]);
});

test("overlapping faults hit the members of both, and a fault on all members hides no side", () => {
  const run = measure([["nemesis", MEMBERS, 5, 30], ...ONCE, ["kill", ["n3"], 14, 22]]);
  assertValues(run, {
    "put@others.nemesis+cut.throughput": 40,
    "put@others.nemesis+cut+kill.throughput": 20,
    "get-serializable@hit.nemesis+cut+kill.throughput": 40,
    "put@others.run.errors": 0,
    "put@hit.run.outage": 8 * SECOND,
    "watch@others.run.max": 5 * MS,
  });
  assert.equal(run.titles.at(-1), "all faults, pooled");
});

slowTest(
  "a later fault takes neither the late events nor the hanging requests of a member that was already hit",
  () => {
    for (const later of [["n1"], ["n1", "n3"]]) {
      assertValues(measure([...ONCE, ["kill", later, 11, 16]]), {
        "watch-lag@hit.cut.max": 8 * SECOND,
        // All 20 puts before the later fault timed out, and the heal saved 39 of the 40 after it.
        "put@hit.cut.errors": 21 / 60,
        "put@others.cut.errors": 0,
        "watch@others.cut.max": 5 * MS,
      });
    }
  },
);

test("nor those of the others, unless it hits their member", () => {
  // The store cuts n1 off, but the events do not say so.
  const unseen: Cut = ["cut", ["n1"], 70, 71, { placed: 11, back: 15 }];
  const spared = measure([...ONCE, unseen, ["kill", ["n3"], 12, 18]]);
  assertValues(spared, { "put@others.cut.errors": 1 / 4, "watch-lag@others.cut.max": 4 * SECOND });
  const hit = measure([...ONCE, ["kill", ["n3"], 12, 18, { placed: 11.9 }]]);
  assertValues(hit, { "put@others.cut.errors": 0, "watch-lag@others.cut.max": 3 * MS });
});

slowTest("a hit member's outage goes on through later faults, even if their members serve or all are hit", () => {
  const laterFaults: readonly Cut[] = [
    ["kill", ["n1"], 13, 20, { placed: 13.3 }],
    ["nemesis", ["n1"], 13, 20],
    ["kill", ["n1", "n3"], 13, 19],
  ];
  for (const later of laterFaults) {
    const run = measure([...ONCE, later]);
    assertValues(run, { "put@hit.cut.outage": 8 * SECOND, "put@hit.run.outage": 8 * SECOND });
    const texts = ["put@hit.cut.outage < 5s", "put@hit.cut.outage < 10s"];
    assert.deepEqual(verdictsOf(run, texts), ["missed", "inconclusive"]);
  }
});

test("the others' outage goes on through an interval that is too short for a request", () => {
  const unseen: Cut = ["cut", ["n1", "n3"], 70, 71, { placed: 11, back: 15 }];
  const run = measure([...ONCE, unseen, ["nemesis", ["n2"], 13.01, 17], ["kill", ["n2"], 13.02, 17]]);
  assertValues(run, { "put@others.run.outage": 4 * SECOND });
});

test("a member that has healed during another fault has two seconds before it counts against the others", () => {
  const backAt = (back: number) => measure([["kill", ["n1"], 8, 12, { back }], ...ONCE]);
  assertValues(backAt(13.9), {
    "put@others.cut.max": 2 * MS,
    "watch-lag@others.cut.max": 3 * MS,
    "get-serializable@others.cut.staleness": 0,
    "get-serializable@others.cut.throughput": 40,
    "get-serializable.cut.staleness": 8 * SECOND,
  });
  assertValues(backAt(15), {
    "put@others.cut.max": SECOND,
    "watch-lag@others.cut.max": SECOND,
    "get-serializable@others.cut.staleness": 7 * SECOND,
  });
});

test("the hit side gets no credit for what it served before the fault was in place", () => {
  assertValues(measure([["cut", ["n2"], 10, 18, { placed: 12 }]]), {
    "put@hit.cut.throughput": 0,
    "put@hit.cut.errors": 4 / 6,
    "put@hit.cut.outage": 6 * SECOND,
    "watch@hit.cut.p50": 3.1 * SECOND,
    "get-serializable@hit.cut.throughput": 20,
    "put@others.cut.throughput": 40,
  });
});

slowTest("faults that hit all members or none have no sides, and a threshold on a side cannot pass", () => {
  const removed = [{ atNs: SECOND, kind: "member-removed", member: "n3" }];
  for (const run of [
    measure([["cut", MEMBERS, 10, 18]]),
    measure([["cut", ["app-n1", "n4"], 10, 18]]),
    measure([...ONCE, ["kill", ["n1", "n3"], 10, 18]]),
    measure([["cut", ["n1", "n2"], 10, 18]], { otherEvents: removed }),
  ]) {
    assert.ok(!run.titles.some((title) => /hit|others/.test(title)), run.titles.join());
    const [{ verdict, reason }] = resultsOf(run, ["put@others.run.errors < 1%"]);
    assert.equal(verdict, "inconclusive");
    assert.match(reason, /hit all members or none/);
  }
});

slowTest(
  "epochs give the same metrics, every request is in one group of members, and pooled metrics stay the same",
  () => {
    const cuts: readonly Cut[] = [["cut", [], 2, 4], ...TWICE, ["kill", ["n1"], 32, 37], ["cut", MEMBERS, 45, 48]];
    const whole = measure(cuts);
    const inEpochs = measure(cuts, { epochNs: 3 * SECOND });
    assert.deepEqual(inEpochs.values, whole.values);
    assert.deepEqual(inEpochs.samples.overview, whole.samples.overview);

    const [periods, periodsInEpochs] = [whole, inEpochs].map(({ samples, verdict }) =>
      faultPeriodsOf(samples, verdict),
    );
    const served = (all) =>
      all.map(({ groups }) => groups.map(({ members }) => members.map(({ services }) => services)));
    assert.deepEqual(served(periodsInEpochs), served(periods));
    const members = periods.flatMap(({ groups }) => groups.flatMap((group) => group.members));
    const classes = members.flatMap(({ requests }) => requests.classes);
    assert.equal(sum(classes.map(({ ok }) => ok)), whole.samples.overview.conditions.faults.requests.ok);

    const withoutSides = measure(cuts, { settings: { ...samplesSettingsOf(PLAN), members: [] } });
    assert.deepEqual(new Map([...whole.values].filter(([name]) => !/@(hit|others)/.test(name))), withoutSides.values);
  },
);

test("a threshold can name a side of an interval that has faults, and counts its timeouts", () => {
  const texts = [
    "put@others.cut.p50 < 3s",
    "put@hit.cut.p50 < 3s",
    "watch@others.run.max < 1s",
    "watch@hit.cut.p50 < 1s",
  ];
  assert.deepEqual(verdictsOf(PARTITIONED, texts), ["met", "missed", "met", "missed"]);
  const errorOf = (text: string): string => readThresholds({ ...PLAN, thresholds: [text] }).errors[0].message;
  assert.match(errorOf("put@hit.healthy.p50 < 1s"), /healthy has no fault, and so no sides$/);
  assert.match(errorOf("put@majority.cut.p50 < 1s"), /the sides of a fault are hit and others/);
});

test("a threshold on a fault that is never active alone is told the intervals that contain it", () => {
  const faults = `
  - { name: slow, latency: { between: clients, delay: 50ms }, at: 3s, duration: 10s }
  - { name: pz, pause: { member: follower }, at: 8s, duration: 1s }
  - { name: cut, cut-clients: { member: n1 }, at: 15s, duration: 4s }`;
  const plan = parsePlan(PLAN_TEXT.replace(/faults: .*/, `faults:${faults}`), "p", () => 1, BUILT_IN);
  const errorOf = (text: string): string => readThresholds({ ...plan, thresholds: [text] }).errors[0].message;
  assert.match(errorOf("put@hit.pz.max < 1s"), /; did you mean put@hit\.slow\+pz\.max\?$/);
  assert.match(errorOf("put.pz+slow.p97 < 1s"), /; did you mean put\.slow\+pz\.p97\?$/);
});

test("a site that is named like a side keeps its metrics", () => {
  const settings = samplesSettingsOf({ ...PLAN, topology: { sites: ["main", "others"], rttMs: 0 } });
  assertValues(measure(ONCE, { settings }), { "put@others.cut.errors": 6 / 8 });
});

test("the terminal shows who kept serving, how fast and how stale", () => {
  const text = terminalText(runDocument(PARTITIONED.verdict, PARTITIONED.samples), { width: 80 }).replaceAll(
    / +/g,
    " ",
  );
  assert.match(text, /^ hit: n2 serializable get 20 2.00 ms all else unavailable$/m);
  assert.match(text, /^during faults linearizable get 40 .* 0 %\n the others .*\n put .*\n watch delivery 5.00 ms/m);
  assert.match(
    text.replaceAll("\n", ""),
    /During cut, n2 \(hit by the fault\) served no linearizable reads, writes or watch events, but still served serializable reads \(up to 7.95 s stale\); the others kept serving\./,
  );
});

/** The first cell of each row of the first period with faults: both read modes, puts and watches. */
function ratesOf({ samples, verdict }): readonly string[] {
  const { rows } = periodTable(samples, verdict).periods.find(({ name }) => name === "during faults");
  return rows.map(([, rate]) => rate.text ?? rate);
}

const CUT_OFF: Readonly<Record<string, readonly Cut[]>> = {
  "is shorter than the deadline": [["cut", ["n2"], 2, 3]],
  "begins with responses in flight": [["cut", ["n2"], 2.002, 5.002]],
  "ends before its heal is recorded": [["cut", ["n2"], 2, 5, { back: 4.9 }]],
  "takes a second to inject": [["cut", ["n2"], 1, 5, { placed: 2 }]],
  "takes a second to heal": [["cut", ["n2"], 2, 6, { healing: 5, back: 5.1 }]],
  "hits all members, and takes a second to inject": [["cut", MEMBERS, 1, 5, { placed: 2 }]],
  "hits members in turn": [
    ["cut", ["n2"], 1, 3],
    ["cut", ["n3"], 4, 6],
  ],
  "lasts to the end of the load": [["cut", ["n2"], 2, 8]],
};
for (const [how, cuts] of Object.entries(CUT_OFF))
  test(`a member is shown as unavailable under a partition that ${how}`, () => {
    const [linearizable, serializable, ...others] = ratesOf(
      measure(cuts, { lengthNs: 8 * SECOND, epochNs: 8 * SECOND }),
    );
    // While all members are cut off, none acknowledges a put, so none owes an event.
    const watch = cuts[0][1].length < MEMBERS.length ? ["silent"] : [];
    assert.deepEqual([linearizable, ...others], ["unavailable", "unavailable", ...watch]);
    assert.equal(Math.round(Number(serializable)), 20 * cuts[0][1].length);
  });

test("a fault without sides can make a row unavailable too", () => {
  const run = measure([["cut", MEMBERS, 2, 3]], { lengthNs: 4 * SECOND, epochNs: 4 * SECOND });
  assert.deepEqual(ratesOf(run), ["unavailable", "60", "unavailable"]);
});

test("a row that served in one occurrence of two has the rate of the requests that its other columns count", () => {
  const cuts = [
    ["cut", ["n2"], 1, 2],
    ["cut", ["n2"], 3, 4, { placed: 3, back: 3 }],
  ];
  const run = measure(cuts, { lengthNs: 5 * SECOND, epochNs: 5 * SECOND });
  assert.deepEqual(ratesOf(run), ["20", "20", "20", ""]);
  assertValues(run, { "put@hit.run.throughput": 10, "put@hit.run.errors": 0 });
});

test("the table has the highest percentile that its rows support", () => {
  // The hit member serves 160 reads.
  assert.deepEqual(periodTable(PARTITIONED.samples, PARTITIONED.verdict).columns, [
    "ok/s",
    "p50",
    "p90",
    "max",
    "errors",
  ]);
  const tailOf = (lengthNs) =>
    periodTable(measure([], { lengthNs, epochNs: lengthNs }).samples, verdictOf({})).columns[2];
  assert.deepEqual([SECOND / 2, 4 * SECOND, 17 * SECOND].map(tailOf), ["max", "p95", "p99"]);
});

test("the terminal does not repeat that the hit member was the slowest", () => {
  const { samples, verdict } = measure(Array.from({ length: 29 }, (_, i) => ["cut", ["n2"], 1 + 2 * i, 2.5 + 2 * i]));
  const document = runDocument(verdict, samples);
  assert.match(terminalText(document, { verbose: true }), /^worst +The median .* through n2/m);
  assert.doesNotMatch(terminalText(document, {}), /^worst/m);
});

slowTest("but it names a hit member that is slow outside the faults too", () => {
  const { samples } = simulate({
    // Ten times as slow, it would get the line `slow` instead.
    serve: ({ member, dueNs }) => dueNs + (member === "n2" ? 50 : 8) * MS,
    load: { unsent: 0 },
  });
  const text = JSON.stringify(summarySections(samples, verdictOf({})));
  assert.match(
    text,
    /"worst","The median put latency through west was 50.\d ms outside faults and recovery, against 8.0\d ms/,
  );
});

test("a lower bound has its own doubt", () => {
  const [bounded] = resultsOf(PARTITIONED, ["put@hit.cut.outage < 10s"]);
  assert.equal(thresholdEvidence(bounded).cause, "lower-bound");
});

test("the pooled staleness keeps one row for each interval and member, although members change sides", () => {
  const { stretchStaleness, sideStaleness } = measure(TWICE).verdict;
  const membersOf = (rows) => rows.filter(({ window }) => window === "cut").map(({ member }) => member);
  assert.deepEqual(membersOf(stretchStaleness), ["n1", "n2", "n3"]);
  assert.deepEqual(membersOf(sideStaleness), ["n1", "n2", "n2", "n3", "n3"]);
});

test("a bridge hits the members that lose a link, and a partition only the isolated one", () => {
  const hitBy = (receivers) => {
    const tracker = new SplitTracker(MEMBERS);
    const consequence = { links: { effect: "cut", receivers } };
    tracker.onEvent({ atNs: 0, kind: "fault-injected", fault: "cut", members: ["n2"], consequence });
    return tracker.state.split.hit;
  };
  assert.deepEqual(hitBy({ n1: ["n3"], n3: ["n1"] }), ["n1", "n3"]);
  assert.deepEqual(hitBy({ n1: ["n2"], n3: ["n2"] }), ["n2"]);
});

test("a side that served no serializable read has no staleness", () => {
  const { samples, verdict } = measure([["cut", ["n2"], 2, 3]], { lengthNs: 4 * SECOND, epochNs: 4 * SECOND });
  const hit = samples.stretches.find(({ name }) => name === "cut").places.find(({ name }) => name === "n2");
  for (const { inFaults } of hit.classes) inFaults.isUnavailable = true;
  assert.match(
    measuredSentences(samples, verdict)[1],
    /n2 \(hit by the fault\) served no linearizable reads, serializable reads, writes or watch events; the others kept serving\.$/,
  );
});

test("the events that a side has missed are counted in the reason", () => {
  const scope = { subject: "watch", side: { missingEvents: 272 } };
  assert.equal(missingEventsText(scope), "272 events never arrived, or too late to measure");
});
