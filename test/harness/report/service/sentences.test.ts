/** The words of the sentences on faults, and the table's rows, for simulated clusters whose behaviour is known. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { detailSections } from "../../../../src/commands/run/detail.ts";
import { terminalText } from "../../../../src/commands/shared/outcome-text.ts";
import { evaluateRunThresholds } from "../../../../src/harness/metrics/thresholds.ts";
import { measuredSentences } from "../../../../src/harness/report/text/measured/sentences.ts";
import { runDocument } from "../../../commands/golden/screens.ts";
import { runOf, type Scenario, type TimedEffect } from "./random-run.ts";

function cutBetween(one: string, ...others: readonly string[]): TimedEffect["cuts"] {
  return others.flatMap((other) => [[one, other] as const, [other, one] as const]);
}

/** n1 leads at first. */
const CUT_LINK = { name: "cut", members: ["n1", "n2"], cuts: cutBetween("n1", "n2"), from: 2, to: 8 };
const ISOLATED = { name: "cut", members: ["n2"], cuts: cutBetween("n2", "n1", "n3"), from: 2, to: 8 };

/** The sentences on the service and on the pause of writes. */
function sentencesOf(scenario: Scenario): readonly string[] {
  const { samples, verdict } = runOf(scenario);
  return measuredSentences(samples, verdict).slice(-2);
}

function screenOf(scenario: Scenario): string {
  const { samples, verdict } = runOf(scenario);
  return terminalText(runDocument(verdict, samples), { width: 80 }).replaceAll(/ +/g, " ");
}

test("of the two ends of a cut link, only the follower is said to serve no events", () => {
  const scenario = { faults: [CUT_LINK], asked: ["n1"], mix: { put: 1 } };
  assert.deepEqual(sentencesOf(scenario), [
    "During cut, n2 served no watch events; n1 and n3 kept serving.",
    "Writes through n1 never paused.",
  ]);
  assert.match(
    screenOf(scenario),
    /^during faults\n n2 watch delivery silent\n n1, n3 put .*\n watch delivery 3\.00 ms /m,
  );
  assert.match(screenOf(scenario), /^For n1, n3, each latency is the highest of any one member\.$/m);
});

test("a run that stored no watches by member tells the same from its timeline", () => {
  const { samples, verdict } = runOf({ faults: [CUT_LINK], asked: ["n1"], mix: { put: 1 } });
  const stretches = samples.stretches.map(({ memberWatches: _, ...stored }) => stored);
  assert.deepEqual(measuredSentences({ ...samples, stretches }, verdict), measuredSentences(samples, verdict));
});

test("the details have the members that served alike beside the sides, and say that a side is pooled", () => {
  const { samples, verdict } = runOf({ faults: [CUT_LINK] });
  const [{ rows }] = detailSections(samples, verdict)[0].blocks;
  assert.deepEqual(
    rows.flatMap(([label]) => (label.startsWith("cut, ") ? label : [])),
    ["cut, hit: n1, n2 pooled", "cut, the others", "cut, n2", "cut, n1, n3 (highest latencies)"],
  );
});

test("of overlapping faults, the long time in both is described, and not the moment between their heals", () => {
  const slow = { name: "slow", members: ["n1"], slowPeers: ["n1"], delayMs: 5, from: 2.01, to: 7.6 };
  const [service] = sentencesOf({ faults: [ISOLATED, slow] });
  assert.match(
    service,
    /^During cut and slow \(5\.60 s\), n2 served no linearizable reads, writes or watch events, but still served serializable reads \(up to 5\.\d\d s stale\); n1 and n3 kept serving\.$/,
  );
});

test("a part of a fault's time is not passed off as all of it", () => {
  const slow = { name: "slow", members: ["n3"], slowClients: ["n3"], delayMs: 5, from: 6.5, to: 9 };
  assert.match(sentencesOf({ faults: [ISOLATED, slow] })[0], /^During cut alone \(1 of 2 faults, 4\.50 s\), n2 /);
});

test("a member that was neither asked nor owed events is not named, nor covered by others", () => {
  const [service, pause] = sentencesOf({ faults: [ISOLATED], asked: ["n1", "n3"], watched: [] });
  assert.match(service, /^During cut, n1 and n3 served linearizable reads in a median of \S+ ms, serializable reads /);
  assert.equal(pause, "Writes through n1 and n3 never paused at once.");
  const [stopped, paused] = sentencesOf({ faults: [ISOLATED], asked: ["n2"], mix: { put: 1 } });
  assert.equal(stopped, "During cut, n2 (hit by the fault) served no writes.");
  assert.match(paused, /^Writes, which went only to n2, paused for 6\.0\d s, /);
});

test("one member's errors are no pause of all members", () => {
  const [service, pause] = sentencesOf({ faults: [ISOLATED] });
  assert.match(service, /; the others kept serving\.$/);
  assert.equal(pause, "Writes never paused on all members at once for as long as 500 ms.");
});

test("a slow member does not share a median with fast ones", () => {
  const slow = { name: "slow", members: ["n2"], slowClients: ["n2"], delayMs: 100, from: 2, to: 8 };
  assert.match(
    sentencesOf({ faults: [slow] })[0],
    /^During slow, n2 \(hit by the fault\) served linearizable reads in a median of 10\d ms, serializable reads in 10\d ms \(never stale\), writes in 10\d ms and watch events in 10\d ms; the others kept serving at medians of up to 3\.00 ms\.$/,
  );
});

test("the share of writes that failed is stated, and their row says that its latencies leave them out", () => {
  const faults = [{ name: "full", members: ["n1", "n2", "n3"], refusesPuts: true, from: 2, to: 8 }] as const;
  const scenario = { faults, mix: { put: 1, delete: 1 }, watched: [] };
  assert.match(sentencesOf(scenario)[0], /^During full, n1, n2 and n3 served writes .*\([45]\d\.\d % failed\)/);
  const flapping = screenOf({ faults: [{ ...ISOLATED, flaps: 1.5 }], deadlineSeconds: 0.5 });
  assert.match(flapping, /^ put .* \*\d\d\.\d %$/m);
  assert.match(flapping, /^In a row with \*, the latencies cover only the successes\.$/m);
});

test("a repeating fault is told by whom it hit at the time", () => {
  const faults = ["n2", "n3"].map((member, i) => ({
    name: "kill",
    members: [member],
    down: [member],
    from: 1 + 5 * i,
    to: 4 + 5 * i,
  }));
  assert.equal(
    sentencesOf({ faults })[0],
    "During kill (6.02 s in all), n2 and n3 (each while hit) served no linearizable reads, serializable reads, writes or watch events; those not hit at the time kept serving.",
  );
});

test("of many faults, the table has the one that is described, and all of them pooled", () => {
  const faults = ["n2", "n3", "n2"].map((member, i) => ({
    name: `kill-${i}`,
    members: [member],
    down: [member],
    from: 1 + 3 * i,
    to: 2.5 + 3.4 * i,
  }));
  const screen = screenOf({ faults });
  assert.match(
    screen,
    /^during kill-2\n hit: n2 linearizable get unavailable$.*^ the others .*^all faults .*^ pooled /ms,
  );
  assert.match(screen, /During kill-2 \(1 of 3 faults\), n2 /);
});

const ALL = ["n1", "n2", "n3"];
/** The store hangs without a fault from 2 s on. */
const HANG = { name: "hang", members: ALL, frozen: ALL, from: 2, to: 9, isUnrecorded: true } as const;

test("a pause that was under way is not put down to the fault that it met, even one that repeats", () => {
  const crash = { name: "crash", members: ["n2"], down: ["n2"], from: 7, to: 8 };
  for (const faults of [[crash], [{ ...crash, from: 0.5, to: 1 }, crash]]) {
    const { samples, verdict } = runOf({ faults: [HANG, ...faults] });
    const pause = measuredSentences({ ...samples, electionTimeoutNs: 1e9 }, verdict).at(-1);
    assert.match(pause, /, starting [12]\.\d s into the run, 5\.\d\d s before crash \(/);
  }
});

test("a run of an earlier release gives no cause for a pause that met a later occurrence of a fault", () => {
  const crash = { name: "crash", members: ["n2"], down: ["n2"], from: 7 };
  for (const to of [8, 13]) {
    const { samples, verdict } = runOf({ faults: [HANG, { ...crash, from: 0.5, to: 1 }, { ...crash, to }] });
    const faultOutages = samples.overview.faultOutages.map(({ metNs: _, ...stored }) => stored);
    const stored = { ...samples, overview: { ...samples.overview, faultOutages }, electionTimeoutNs: 1e9 };
    assert.match(measuredSentences(stored, verdict).at(-1), /, starting [12]\.\d s into the run \(/);
  }
});

test("the idle time between sparse writes does not put a pause before the fault that caused it", () => {
  const freeze = { name: "freeze", members: ALL, frozen: ALL, from: 4, to: 9 };
  for (const seed of [2, 3]) {
    const { samples, verdict } = runOf({ faults: [freeze], ratePerSecond: 3, seed });
    const pauseOf = (faultOutages: typeof samples.overview.faultOutages) =>
      measuredSentences(
        { ...samples, overview: { ...samples.overview, faultOutages }, electionTimeoutNs: 1e9 },
        verdict,
      ).at(-1);
    const { faultOutages } = samples.overview;
    assert.match(pauseOf(faultOutages), /, starting [1-3]\.\d s into the run, during freeze \(/);
    const ofEarlierRelease = faultOutages.map(({ metNs: _, ...stored }) => stored);
    assert.match(pauseOf(ofEarlierRelease), /, starting [1-3]\.\d s into the run \(/);
  }
});

test("a pause that a fault causes when it returns is not put down to its earlier heal", () => {
  const freeze = { name: "freeze", members: ALL, frozen: ALL, from: 4, to: 12 };
  const faults = [{ ...freeze, frozen: [], from: 0.2, to: 0.4 }, freeze];
  const { samples, verdict } = runOf({ faults, ratePerSecond: 3, seed: 3 });
  assert.match(measuredSentences({ ...samples, electionTimeoutNs: 1e9 }, verdict).at(-1), / run, during freeze \(/);
});

test("a member that joins or leaves is named so, and no pause is counted from the time without it", () => {
  const swap = { name: "swap", members: ALL, joins: true, from: 2, to: 8 } as const;
  assert.match(sentencesOf({ faults: [swap] })[0], /^During swap, n4 \(added\) served (?!.*pausing)/);
  const shrink = { name: "shrink", members: ALL, leaves: "n3", from: 2, to: 8 };
  const slow = { name: "slow", members: ALL, slowClients: ["n3"], delayMs: 10, from: 2, to: 8 };
  for (const faults of [[shrink], [shrink, slow]])
    assert.doesNotMatch(sentencesOf({ faults, ratePerSecond: 300 })[0], /n3(?! \(removed\))|\(removed\) kept/);
});

test("a member that joined just before a fault is called added only if it had yet to serve", () => {
  const freeze = { ...HANG, members: ["n4"], frozen: ["n4"] };
  const sentenceWith = (from: number, to: number): string => {
    const joins = { name: "grow", members: ALL, joins: true, from: 1, to: 1.4 } as const;
    const cut = { ...ISOLATED, cuts: cutBetween("n2", "n1", "n3", "n4"), from: 1.5, to: 9 };
    return sentencesOf({ faults: [joins, cut, { ...freeze, from, to }], ratePerSecond: 60 })[0];
  };
  const present = sentenceWith(5, 8);
  assert.match(present, /n4[^;]* served[^;]*pausing for up to 3\.\d\d s/);
  assert.doesNotMatch(present, /added/);
  assert.match(sentenceWith(1, 3), /n4 \(added\) served (?![^;]*pausing)/);
});

test("a member that went down unplanned paused only if it returned in time", () => {
  const idle = { name: "idle", members: ["n3"], from: 2, to: 8 };
  const sentenceAfter = (exit: TimedEffect["exit"], from: number, to: number, members = 3): string => {
    const [down, hit] = members === 1 ? [["n1"], ["n1"]] : [["n2"], idle.members];
    const loss = { name: "exit", members: down, down, exit, from, to, isUnrecorded: true } as const;
    return sentencesOf({ members, faults: [{ ...idle, members: hit }, loss] })[0];
  };
  assert.match(sentenceAfter("crashed", 3, Infinity), /^During idle, n2 \(crashed\) served (?!.*pausing)/);
  assert.match(sentenceAfter("killed", 3, 9), /^During idle, n2 \(killed from outside\) served (?!.*pausing)/);
  assert.match(sentenceAfter("crashed", 1, Infinity), /^During idle, n2 \(crashed\) served no /);
  assert.match(sentenceAfter("crashed", 3, Infinity, 1), /^During idle, n1 \(crashed\) served (?!.*pausing)/);
  assert.match(sentenceAfter("crashed", 3, 5), /^During idle, n2 served .*pausing for up to 2\.\d\d s/);
});

test("the errors of requests that already hung are not a later fault's, and its thresholds say so", () => {
  const lat = { name: "lat", members: ALL, slowClients: ALL, delayMs: 5, from: 4, to: 9 };
  const hang = { ...HANG, frozen: [], withoutClients: ALL, to: 4.05 };
  const { samples, verdict } = runOf({ faults: [hang, lat], deadlineSeconds: 1 });
  const reasonOf = (figure: string, limit: number) =>
    evaluateRunThresholds([{ text: figure, figure, comparison: "<", limit }], samples, verdict)[0].reason;
  assert.match(reasonOf("put.lat.errors", 0.001), /^that includes \d+ failed requests? sent before lat$/);
  assert.match(reasonOf("put.steady.errors", 0.9), /^that leaves out \d+ requests still waiting when the next /);
  assert.equal(reasonOf("put.run.errors", 0.001), undefined);
  assert.doesNotMatch(measuredSentences(samples, verdict).at(-2), /failed|pausing/);
});

const LAT = { name: "lat", members: ALL, slowClients: ALL, delayMs: 5, from: 4, to: 9 };

function withoutClients(members: readonly string[], from: number, to: number): TimedEffect {
  return { name: "away", members, withoutClients: members, from, to, isUnrecorded: true };
}

test("a member's pause counts only as far as it lay within the fault", () => {
  const cases = [
    [LAT, withoutClients(ALL, 1, 4.6)],
    [LAT, withoutClients(ALL, 8.4, 11)],
    // The longer outage has the shorter part in the fault.
    [
      ...[1, 5, 9].map((from) => ({ ...LAT, from, to: from + 2 })),
      withoutClients(ALL, 2.9, 4.5),
      withoutClients(ALL, 6.4, 7.1),
    ],
  ];
  for (const faults of cases)
    for (const deadlineSeconds of [0.5, 5]) {
      const [service] = sentencesOf({ faults, deadlineSeconds, ratePerSecond: 600 });
      assert.match(service, /pausing for up to [67]\d\d ms/);
      assert.doesNotMatch(service, /pausing for up to [\d.]+ s/);
    }
});

test("a pause of all writes is not understated if it lay in an idle gap of the most frequent kind", () => {
  const faults = [{ ...CUT_LINK, flaps: 1.5 }];
  // On n2, no write succeeds from 4.73 s to 6.50 s, and only a delete waits meanwhile.
  assert.match(sentencesOf({ faults, ratePerSecond: 40, seed: 10001 })[0], /, pausing for up to 1\.8\d s; /);
});

test("a brief second fault does not divide a member's pause", () => {
  const compact = { name: "compact", members: ALL, from: 5, to: 5.02 };
  const faults = [{ ...LAT, from: 1, to: 10 }, withoutClients(["n3"], 3, 7), compact];
  const service = sentencesOf({ faults, deadlineSeconds: 5 }).find((one) => one.startsWith("During lat"));
  assert.match(service, /pausing for up to 4\.0\d s/);
});

test("an outage that mostly follows the heal is neither a pause in the fault nor unbroken service", () => {
  const slow = { ...LAT, members: ["n3"], slowClients: ["n3"], delayMs: 50 };
  const faults = [slow, withoutClients(["n2"], 8.8, 11)];
  const [service] = sentencesOf({ faults, deadlineSeconds: 5, ratePerSecond: 600 });
  assert.match(service, /^During lat, n3 .*; the others served linearizable reads, /);
  assert.doesNotMatch(service, /pausing|kept serving/);
});

test("a failover that outlasts a short fault is reported in full", () => {
  const kill = { name: "kill", members: ["n1"], down: ["n1"], from: 4, to: 4.6 };
  const [service, pause] = sentencesOf({ faults: [kill], ratePerSecond: 600 });
  assert.match(service, /the others served no linearizable reads(,| or) writes/);
  assert.match(pause, /^Writes paused on all members for 1\.0\d s, starting 4\.0 s /);
});

test("the aftermath of another fault is named", () => {
  const reject = { name: "rep", members: ["n3"], from: 1, to: 2 };
  const backoff = { ...HANG, frozen: [], withoutClients: ["n3"], from: 2, to: 3.5 };
  const [service] = sentencesOf({ faults: [reject, backoff, { ...ISOLATED, from: 2.1 }], deadlineSeconds: 0.5 });
  assert.match(service, /; n3 served[^;]* failed\), just after rep had hit n3; /);
});

test("only a fault that hit a member is said to have hit it", () => {
  const earlier = [
    { name: "a", members: ["n3"], from: 1, to: 2 },
    { name: "b", members: ["n1"], from: 1, to: 2 },
  ];
  const faults = [...earlier, withoutClients(["n3"], 2, 3.5), { ...ISOLATED, from: 2.1 }];
  assert.match(sentencesOf({ faults, deadlineSeconds: 0.5, ratePerSecond: 60 })[0], /, just after a had hit n3; /);
});

test("errors that came long after another fault are not its aftermath", () => {
  const earlier = { name: "rep", members: ["n3"], from: 0.5, to: 1 };
  const repeated = [
    { ...ISOLATED, from: 1.1, to: 3 },
    { ...ISOLATED, from: 6, to: 10 },
  ];
  for (const cuts of [repeated, [{ ...ISOLATED, from: 1.1, to: 10 }]]) {
    const faults = [earlier, ...cuts, withoutClients(["n3"], 7, 9)];
    const [service] = sentencesOf({ faults, deadlineSeconds: 0.5, ratePerSecond: 60 });
    assert.match(service, /; n3 served[^;]*pausing for up to 2\.\d\d s/);
    assert.doesNotMatch(service, /just after/);
  }
});

test("a staleness that grew further under the same fault says so", () => {
  const freeze = { name: "freeze", members: ["n3"], withoutClients: ["n3"], from: 3, to: 7 };
  const [service] = sentencesOf({ faults: [{ ...ISOLATED, to: 9 }, freeze] });
  assert.match(service, /\(up to [45]\.\d\d s stale, and [67]\.\d\d s at another time\)/);
});

test("a member that kept one row says that all else stopped, and only the side `others` has that label", () => {
  const screen = screenOf({ faults: [CUT_LINK], members: 5 });
  assert.match(screen, /^ n2 serializable get [\d.]+ \d+ µs all else unavailable$/m);
  assert.match(screen, /^ the rest /m);
  assert.doesNotMatch(screen, /the others/);
});
