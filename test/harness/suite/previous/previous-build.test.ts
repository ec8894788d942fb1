/** A suite compares an entry with the previous build, confirms a difference, and never passes without a comparison. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Evidence } from "../../../../src/harness/model/outcome.ts";
import { nextStepsOf } from "../../../../src/harness/report/document/head.ts";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { digestOf } from "../../../../src/harness/suite/run/digest.ts";
import { slowTest } from "../../../support/effort.ts";
import { fakeSuiteRunner, type ScriptedResult, suiteOf, withOutages } from "../fake-runner.ts";

const HEAD = "name: gate\nbudget: 10m\nmustFail: null\nagainst: etcd\n";
const ENTRY = "{ plan: steady, comparePrevious: true }";
const SUITE = await suiteOf(`${HEAD}plans: [${ENTRY}]\n`);
const GOOD = withOutages({ cut: 2.5 });
const SLOW = withOutages({ cut: 7 });
const CRASHED = { ...SLOW, exitCode: 1, crashes: ["panic"] };
const STALL: Evidence = { subject: "run", kind: "inconclusive", cause: "host-stall", summary: "The host stalled" };
const STALLED = { ...SLOW, exitCode: 3, evidence: [STALL] };

function withMean(value: number, more = {}): ScriptedResult {
  const mean = { name: "put.steady.mean", value, samples: 99, durationNs: 5e9, isFaulted: false, ...more };
  return { serviceLevels: [...GOOD.serviceLevels, mean] };
}

/** Returns the status, the targets in the order of their runs, and the kinds of evidence about the comparison. */
async function play(t: TestContext, ...results: ScriptedResult[]): Promise<string> {
  const fake = fakeSuiteRunner(t);
  const { outcome, runs } = await fake.run(SUITE, (_, count) => results[count - 1] ?? assert.fail("one run too many"));
  assert.equal(new Set(fake.ran.map((run) => run.split(" ")[3])).size, 1, "all runs have one seed");
  const kinds = runs[0].evidence
    .filter(({ subject }) => subject === "previous build")
    .map((one) => one.cause ?? one.kind);
  return `${outcome.status}: ${fake.ran.map((run) => run.split(" ")[2]).join(" ")}; ${kinds.join(" ")}`;
}

test("a difference fails after three pairs, and the result has both builds' values", async (t) => {
  const fake = fakeSuiteRunner(t);
  const suiteRun = await fake.run(SUITE, (run) => (run.endsWith("ts") ? SLOW : GOOD));
  const [{ headline, previous }] = suiteRun.runs;
  assert.equal(suiteRun.exitCode, 1);
  assert.match(headline, /in 3 of 3 runs: put outage through the others in cut is 7.00 s \(2.50 s on etcd\)$/);
  const metric = { name: "put@others.cut.outage", value: 7e9, previous: 2.5e9, limit: 5.85e9 };
  assert.deepEqual(
    previous.pairs.map(([first]) => first),
    [metric, metric, metric],
  );
  assert.deepEqual(readSuiteHistory(fake.reports).suiteRuns, [suiteRun]);
});

slowTest("a difference that a later pair does not repeat in the same metric is a warning", async (t) => {
  assert.equal(await play(t, GOOD, GOOD), "PASS: ts etcd; ");
  assert.equal(await play(t, SLOW, GOOD, GOOD, GOOD), "PASS: ts etcd ts etcd; warning");
  assert.equal(await play(t, SLOW, GOOD, SLOW, GOOD, GOOD, GOOD), "PASS: ts etcd ts etcd ts etcd; warning");
  const both = withOutages({ cut: 2, kill: 2 });
  const slow = [withOutages({ cut: 7, kill: 2 }), withOutages({ cut: 2, kill: 7 })];
  assert.equal(await play(t, slow[0], both, slow[1], both), "PASS: ts etcd ts etcd; warning");
});

slowTest("a pair that lacks the metric's requests does not clear a difference", async (t) => {
  const both = withOutages({ cut: 2, kill: 2 });
  const slow = withOutages({ cut: 7, kill: 2 });
  const without = withOutages({ kill: 2 });
  const three = "ts etcd ts etcd ts etcd";
  assert.equal(await play(t, slow, both, without, both, slow, both), `INCONCLUSIVE: ${three}; not-comparable`);
  assert.equal(await play(t, slow, both, without, both, both, both), `PASS: ${three}; warning`);
  const byErrors = { serviceLevels: both.serviceLevels.filter(({ name }) => name !== "put@others.cut.outage") };
  assert.equal(await play(t, slow, both, byErrors, both), "PASS: ts etcd ts etcd; warning");
});

slowTest("the previous build is skipped only where it cannot change the result", async (t) => {
  assert.equal(await play(t, withOutages({ cut: 2 })), "PASS: ts; ");
  assert.equal(await play(t, CRASHED), "FAIL: ts; ");
  assert.equal(await play(t, { serviceLevels: [] }, GOOD), "INCONCLUSIVE: ts etcd; not-comparable");
});

slowTest("a previous build that misses the same threshold does not waive it", async (t) => {
  const missed = { ...GOOD, exitCode: 1, missed: ["put.steady.p99 < 1ms"] };
  assert.equal(await play(t, missed, missed, missed, missed), "FAIL: ts etcd ts ts; warning");
});

slowTest("a previous build that crashes, stalls or is missing sets no limits", async (t) => {
  assert.equal(await play(t, SLOW, CRASHED, STALLED, CRASHED), "INCONCLUSIVE: ts etcd etcd etcd; not-comparable");
  assert.equal(await play(t, SLOW, { exitCode: 69 }), "INCONCLUSIVE: ts etcd; not-comparable");
  assert.equal(await play(t, SLOW, GOOD, SLOW, { exitCode: 69 }), "INCONCLUSIVE: ts etcd ts etcd; not-comparable");
  assert.equal(await play(t, GOOD, CRASHED, GOOD), "PASS: ts etcd etcd; warning");
});

test("a previous build that passes sets no limits if stalls have raised its healthy latency beyond the margin", async (t) => {
  const [slow, quick, stalled] = [withMean(400e6), withMean(5e6), withMean(350e6, { isStalled: true })];
  assert.equal(await play(t, slow, stalled, stalled, stalled), "INCONCLUSIVE: ts etcd etcd etcd; not-comparable");
  assert.match(await play(t, slow, stalled, quick, slow, quick, slow, quick), /^FAIL/);
  assert.equal(await play(t, slow, withMean(350e6)), "PASS: ts etcd; ");
  assert.equal(await play(t, quick, withMean(90e6, { isStalled: true })), "PASS: ts etcd; ");
  assert.equal(await play(t, quick, withMean(350e6, { isStalled: true, isFaulted: true })), "PASS: ts etcd; ");
});

test("the advice for a missing baseline is about the host only if stalls were the cause", async (t) => {
  const adviceAfter = async (previous: ScriptedResult) => {
    const { outcome } = await fakeSuiteRunner(t).run(SUITE, (run) => (run.endsWith("ts") ? SLOW : previous));
    return nextStepsOf(outcome)[0].text;
  };
  assert.match(await adviceAfter(withMean(350e6, { isStalled: true })), /idle host.* entry's load/);
  assert.match(await adviceAfter(STALLED), /idle host.* entry's load/);
  assert.match(await adviceAfter(CRASHED), /remove `comparePrevious`/);
  const crash: Evidence = { subject: "run", kind: "crash", summary: "n1 crashed" };
  assert.match(await adviceAfter({ ...CRASHED, evidence: [crash, STALL] }), /remove `comparePrevious`/);
});

slowTest("a known crash of both builds does not prevent the comparison", async (t) => {
  const suite = await suiteOf(`${HEAD}plans: [${ENTRY}]\nknown: [{ target: ts, plan: steady, crash: panic }]\n`);
  const statusAfter = async (previous: ScriptedResult) =>
    (await fakeSuiteRunner(t).run(suite, (run) => (run.endsWith("ts") ? CRASHED : previous))).outcome.status;
  assert.equal(await statusAfter(CRASHED), "PASS");
  assert.equal(await statusAfter({ ...CRASHED, ...GOOD }), "FAIL");
  assert.equal(await statusAfter({ ...CRASHED, crashes: ["another"] }), "INCONCLUSIVE");
});

slowTest("a difference on a noisy node is a warning", async (t) => {
  const noisy = { ...SLOW, isNoisy: true } as const;
  assert.equal(await play(t, noisy, GOOD, noisy, GOOD, noisy, GOOD), "PASS: ts etcd ts etcd ts etcd; warning");
});

slowTest("a violation of the previous build, or an interval that either build lacks, is a warning", async (t) => {
  assert.equal(await play(t, GOOD, { ...GOOD, exitCode: 2, broken: ["watch"] }), "PASS: ts etcd; warning");
  assert.equal(await play(t, withOutages({ cut: 2, kill: 7 }), GOOD), "PASS: ts etcd; warning");
  assert.equal(await play(t, GOOD, withOutages({ cut: 2, kill: 2 })), "PASS: ts etcd; warning");
  assert.equal(await play(t, SLOW, withOutages({ kill: 2 })), "INCONCLUSIVE: ts etcd; not-comparable");
});

slowTest("a stalled run of the target is retried before it is compared", async (t) => {
  assert.equal(await play(t, STALLED, GOOD, GOOD), "PASS: ts ts etcd; ");
});

slowTest("without time for the comparison or its confirmation, the suite is inconclusive", async (t) => {
  const last = { tookMs: 10_000_000 };
  for (const results of [[{ ...SLOW, ...last }], [SLOW, { ...GOOD, ...last }]]) {
    const fake = fakeSuiteRunner(t);
    fake.spendsBudget = true;
    const { outcome } = await fake.run(SUITE, (_, count) => results[count - 1]);
    assert.deepEqual([outcome.status, outcome.reasons[0].cause], ["INCONCLUSIVE", "too-few-runs"]);
  }
});

slowTest(
  "a resumed suite run continues a confirmation, and forgets an interrupted run of the previous build",
  async (t) => {
    const fake = fakeSuiteRunner(t);
    await fake.run(SUITE, (run, count, stop) => {
      if (count < 4) return run.endsWith("ts") ? SLOW : GOOD;
      stop("SIGINT");
      return { ...CRASHED, exitCode: 130 };
    });
    const { exitCode, runs } = await fake.run(SUITE, (run) => (run.endsWith("ts") ? SLOW : GOOD));
    assert.deepEqual([exitCode, fake.ran.length, runs[0].previous.runs.length], [1, 7, 3]);
  },
);

test("targets share the previous build's runs, even if it is one of them", async (t) => {
  const fake = fakeSuiteRunner(t);
  const { runs } = await fake.run(await suiteOf(`${HEAD}targets: [ts, etcd]\nplans: [${ENTRY}]\n`), () => GOOD);
  assert.equal(fake.ran.length, 3);
  for (const { headline } of runs) assert.match(headline, /not grossly worse than etcd in 2 metrics/);
});

test("comparePrevious needs a previous build, belongs to plans, and is part of the suite's digest", async () => {
  await assert.rejects(suiteOf(`name: gate\nbudget: 1m\nplans: [${ENTRY}]\n`), /plans.0.comparePrevious: requires the/);
  await assert.rejects(suiteOf(`${HEAD}search: [${ENTRY}]\n`), /comparePrevious/);
  assert.notEqual(digestOf(SUITE), digestOf(await suiteOf(`${HEAD}plans: [steady]\n`)));
});
