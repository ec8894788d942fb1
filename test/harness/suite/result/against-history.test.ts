/** Regressions and baseline thresholds, over many suite runs in one reports directory. */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { terminalText } from "../../../../src/commands/shared/outcome-text.ts";
import { parseThreshold } from "../../../../src/harness/metrics/thresholds.ts";
import { standingsOf } from "../../../../src/harness/metrics/trends/standing.ts";
import { trendsOf } from "../../../../src/harness/metrics/trends/trends.ts";
import type { Samples } from "../../../../src/harness/model/samples.ts";
import type { SuiteHost, SuiteRun } from "../../../../src/harness/model/suite-run.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { annotationsOf } from "../../../../src/harness/report/ci/github.ts";
import { isActionable } from "../../../../src/harness/report/text/warnings.ts";
import { readSuiteHistory, SUITE_HISTORY_FILE } from "../../../../src/harness/stored/suite-history.ts";
import type { Entry } from "../../../../src/harness/suite/entry.ts";
import { loadSuite } from "../../../../src/harness/suite/load.ts";
import type { DecidedSuiteRun } from "../../../../src/harness/suite/result/outcome.ts";
import { suiteRunResult } from "../../../../src/harness/suite/result/outputs.ts";
import { trackedValues } from "../../../../src/harness/suite/result/tracked.ts";
import { suiteWarnings } from "../../../../src/harness/suite/start/warnings.ts";
import type { Suite } from "../../../../src/harness/suite/suite.ts";
import { slowTest } from "../../../support/effort.ts";
import { type FakeSuiteRunner, fakeSuiteRunner, suiteOf } from "../fake-runner.ts";

const HEAD = "name: own\nbudget: 10m\nmustFail: null\nplans: [steady]\n";
const FAILING = `${HEAD}metrics: [put.steady.p99]\n`;
const TRACKED = `${FAILING}regressions: warn\n`;
const GOOD = [5, 5.1, 4.9, 5, 5.2, 4.8];
const EARLY_STEP = [1.654, 1.885, 1.844, 1.896, 3.002, 2.937, 2.84, 3.423, 3.034, 2.932, 2.865];

/**
 * Runs the suite once for each p99 in milliseconds, or null for "not measured". Values above 10 come from another
 * commit.
 */
async function runEach(
  fake: FakeSuiteRunner,
  text: string | Suite,
  values: readonly (number | null)[],
): Promise<DecidedSuiteRun[]> {
  const suite = typeof text === "string" ? await suiteOf(text) : text;
  const results: DecidedSuiteRun[] = [];
  for (const ms of values)
    results.push(
      await fake.run(suite, () => ({
        build: { version: "1.0", commit: (ms ?? 0) > 10 ? "bbbbbbb" : "aaaaaaa", dirty: false },
        figures: ms === null ? [] : [{ name: "put.steady.p99", value: ms * 1e6, unit: "ns", better: "lower" }],
      })),
    );
  return results;
}

function exitCodes(results: readonly DecidedSuiteRun[]): readonly number[] {
  return results.map(({ exitCode }) => exitCode);
}

/** The `accepted` entry that the report suggests. */
function accepting({ outcome }: DecidedSuiteRun): string {
  return `accepted: [${/\{.*\}/.exec(outcome.reasons[0]?.details?.[0] ?? "")?.[0]}]\n`;
}

test("a fivefold regression fails once it is confirmed, names its size and builds, and passes once accepted", async (t) => {
  const fake = fakeSuiteRunner(t);
  assert.deepEqual(exitCodes(await runEach(fake, FAILING, GOOD)), [0, 0, 0, 0, 0, 0]);
  const slow = await runEach(fake, FAILING, [25, 25, 25, 25, null]);
  assert.deepEqual(exitCodes(slow), [0, 0, 1, 1, 1]);
  const confirmed = slow[2] as DecidedSuiteRun;
  const sentence =
    "steady on ts has regressed: p99 put latency in steady rose from 5.00 ms to 25.0 ms (5.00 times) since 2026-01-07, between 1.0 (aaaaaaa) and 1.0 (bbbbbbb)";
  assert.ok(
    terminalText(suiteRunResult(confirmed, "", "", readSuiteHistory), { quiet: true })
      .split("\n")[0]
      ?.includes(" rose from 5.00 ms to 25.0 ms (5.00 times) since"),
    confirmed.headline,
  );
  assert.ok(confirmed.headline.includes(sentence));
  const shown =
    "steady on ts has regressed: p99 put latency in steady rose from 5.00 ms to 25.0 ms (5.00 times) since 2026-01-07, between 1.0 (aaaaaaa) and 1.0 (bbbbbbb)";
  assert.ok(annotationsOf(confirmed.outcome)[0]?.includes(shown));
  assert.match(
    readFileSync(join(fake.reports, "index.html"), "utf8"),
    /1 unresolved regression<.*>p99 put latency in steady<.*\(steady on ts.*5\.00 times/s,
  );
  const accepted = `${FAILING}${accepting(confirmed)}`;
  assert.deepEqual(exitCodes(await runEach(fake, accepted, [25, 25, 125, 125, 125])), [0, 0, 0, 0, 1]);
});

test("the terminal and the dashboard advise a bisection only if the build changed and the host did not", async (t) => {
  for (const [good, slow, cpu, advice] of [
    [5, 25, null, "Find the commit between these builds"],
    [1, 5, null, "The build is the same"],
    [5, 25, 4_000_000, "Measure both builds under the same conditions"],
  ] as const) {
    const fake = fakeSuiteRunner(t);
    await runEach(fake, FAILING, [good, good, good, good]);
    if (cpu !== null) fake.machine = { cpu };
    const last = (await runEach(fake, FAILING, [slow, slow, slow])).at(-1) as DecidedSuiteRun;
    assert.match(
      terminalText(suiteRunResult(last, fake.reports, fake.reports, readSuiteHistory)),
      new RegExp(`^next +${advice}`, "m"),
    );
    assert.ok(readFileSync(join(fake.reports, "index.html"), "utf8").includes(advice));
  }
});

test("by default a regression is a warning, and an entry for another metric accepts nothing", async (t) => {
  const fake = fakeSuiteRunner(t);
  const [warned] = (await runEach(fake, TRACKED, [...GOOD, 25, 25, 25])).slice(-1) as [DecidedSuiteRun];
  assert.equal(warned.exitCode, 0);
  assert.match(annotationsOf(warned.outcome)[0] ?? "", /^::warning .*has regressed: p99 put latency/);
  const other = `${FAILING}accepted: [{ since: 2026-01-07, metric: put.steady.p50 }]\n`;
  assert.deepEqual(exitCodes(await runEach(fake, other, [25, 5])), [1, 0], "and a fix passes at once");
});

test("waiver changed-conditions stops at INCONCLUSIVE for a regression that coincides with a slower host", async (t) => {
  const fake = fakeSuiteRunner(t);
  await runEach(fake, FAILING, GOOD);
  fake.machine = { cpu: 4_000_000 };
  const [, , last] = await runEach(fake, FAILING, [25, 25, 25]);
  assert.equal(last?.exitCode, 3);
  assert.match(last?.headline ?? "", /the host's cpu probe changed too, 4\.00 times/);
  assert.deepEqual(last?.outcome.waived, [{ by: "changed-conditions", count: 1 }]);
});

/** Rewrites the history as if the selected suite runs had been on another host. */
function moveHost(
  { reports }: FakeSuiteRunner,
  host: Partial<SuiteHost>,
  isSelected: (i: number) => boolean = () => true,
): void {
  const moved = readSuiteHistory(reports).suiteRuns.map((one, i) =>
    isSelected(i) ? { ...one, machine: { ...one.machine, ...host } } : one,
  );
  writeFileSync(join(reports, SUITE_HISTORY_FILE), moved.map((one) => `${JSON.stringify(one)}\n`).join(""));
}

test("an update of Node within its major version keeps the baseline, and is named where it coincides", async (t) => {
  const [fake, node] = [fakeSuiteRunner(t), `${process.version.split(".")[0]}.0.99`];
  await runEach(fake, FAILING, GOOD);
  moveHost(fake, { node });
  const results = await runEach(fake, FAILING, [25, 25, 25]);
  assert.deepEqual(exitCodes(results), [0, 0, 1]);
  assert.ok(results[2]?.headline.includes(`; Node changed too, from ${node} to ${process.version}`));
});

test("an unresolved regression persists across a change of host until it is accepted", async (t) => {
  const fake = fakeSuiteRunner(t);
  await runEach(fake, FAILING, [...GOOD, 25, 25, 25]);
  moveHost(fake, { cpu: "a retired CPU" });
  const results = await runEach(fake, FAILING, [25, 25, 25, 25]);
  assert.deepEqual(exitCodes(results), [3, 3, 3, 3], "also once the new host has a baseline");
  const last = results.at(-1) as DecidedSuiteRun;
  assert.match(
    last.headline,
    / may have regressed: .* since 2026-01-07, .* open on another kind of host \(a retired CPU, /,
  );
  assert.deepEqual(exitCodes(await runEach(fake, `${FAILING}${accepting(last)}`, [25])), [0]);
});

test("another CPU limit is another kind of host, and the earlier limit continues its series", async (t) => {
  const fake = fakeSuiteRunner(t);
  const { usableCores = 1 } = (await runEach(fake, FAILING, GOOD))[0]?.machine ?? {};
  moveHost(fake, { usableCores: usableCores / 4 });
  assert.deepEqual(exitCodes(await runEach(fake, FAILING, [25, 25, 25, 25])), [0, 0, 0, 0]);
  moveHost(fake, { usableCores }, (i) => i < GOOD.length);
  moveHost(fake, { usableCores: usableCores / 4 }, (i) => i >= GOOD.length);
  assert.deepEqual(exitCodes(await runEach(fake, FAILING, [25, 25, 25])), [0, 0, 1]);
  moveHost(fake, { usableCores: usableCores / 8 }, (i) => i < GOOD.length || i >= GOOD.length + 4);
  const [inherited] = await runEach(fake, FAILING, [25]);
  assert.equal(inherited?.exitCode, 3);
  assert.match(inherited?.headline ?? "", /open on another kind of host \(.* cores, [\d.]+ usable, Node/);
});

slowTest(
  "records without usableCores continue under the first limit that was recorded, and under no later one",
  async (t) => {
    const fake = fakeSuiteRunner(t);
    await runEach(fake, FAILING, [...GOOD, 25, 25, 25]);
    const history = readSuiteHistory(fake.reports).suiteRuns;
    const findings = (limits: readonly (number | undefined)[]): readonly unknown[] => {
      const all = history.map((one, i) => ({ ...one, machine: { ...one.machine, cores: 8, usableCores: limits[i] } }));
      const [standing] = standingsOf(all.at(-1) as SuiteRun, all, []);
      return [standing?.regression != null, trendsOf(all)[0]?.lines[0]?.steps.length];
    };
    const unrecorded = (count: number): undefined[] => new Array(count).fill(undefined);
    assert.deepEqual(findings([...unrecorded(8), 0.5]), [true, 1]);
    assert.deepEqual(findings(new Array(9).fill(0.5)), [true, 1]);
    assert.deepEqual(findings(new Array(6).fill(0.5)), [true, 1]);
    assert.deepEqual(findings([...unrecorded(5), 2, 0.5, 0.5, 0.5]), [false, 0]);
  },
);

slowTest("a step after four nights fails once enough nights have followed it", async (t) => {
  const results = await runEach(fakeSuiteRunner(t), FAILING, EARLY_STEP);
  assert.deepEqual(exitCodes(results), [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1]);
  assert.match(results[10]?.headline ?? "", /from 1\.86 ms to 2\.93 ms \(\+57 %\) since 2026-01-05/);
});

test("a far value is a warning until the metric comes back, and several share one", async (t) => {
  const warningsOf = ({ outcome }: DecidedSuiteRun) => outcome.notes.filter(({ summary }) => /^Far from/.test(summary));
  const results = await runEach(fakeSuiteRunner(t), FAILING, [...GOOD, 2, 5.5, 9, null, 130, 5]);
  assert.deepEqual(
    results.flatMap((result, night) => warningsOf(result).map(() => [night, result.exitCode])),
    [
      [8, 0],
      // The metric was not measured.
      [9, 3],
      [10, 0],
    ],
  );
  assert.match(
    terminalText(suiteRunResult(results[8] as DecidedSuiteRun, "", "", readSuiteHistory)).replace(/\s+/g, " "),
    /not confirmed as a regression yet: put\.steady\.p99 of steady on ts: 5\.00 ms to 9\.00 ms \(\+80 %\)/,
  );
  const ofTwo = await runEach(fakeSuiteRunner(t), `${FAILING}targets: [ts, etcd]\n`, [...GOOD, 9]);
  const [warning, ...others] = warningsOf(ofTwo.at(-1) as DecidedSuiteRun);
  assert.match(warning?.summary ?? "", /, and 1 other metric$/);
  assert.deepEqual([warning?.details?.length, others], [1, []]);
});

slowTest("an unreported step fails only while its series lasts, unlike one that was a warning", async (t) => {
  for (const [wasReported, hasEnded, exitCode] of [
    [false, false, 1],
    [false, true, 0],
    [true, true, 3],
  ] as const) {
    const fake = fakeSuiteRunner(t);
    await runEach(fake, TRACKED, EARLY_STEP);
    const stored = readSuiteHistory(fake.reports).suiteRuns.map((one) =>
      wasReported ? one : { ...one, outcome: { ...one.outcome, notes: [] } },
    );
    writeFileSync(join(fake.reports, SUITE_HISTORY_FILE), stored.map((one) => `${JSON.stringify(one)}\n`).join(""));
    if (hasEnded) moveHost(fake, { cpu: "a retired CPU" });
    assert.deepEqual(exitCodes(await runEach(fake, FAILING, [2.9])), [exitCode]);
  }
});

slowTest("a host with a baseline from before another host's regression uses its own baseline", async (t) => {
  const fake = fakeSuiteRunner(t);
  await runEach(fake, FAILING, [5, 5, 5, ...GOOD, 25, 25, 25]);
  moveHost(fake, { cpu: "another CPU" }, (i) => i >= 3);
  assert.deepEqual(exitCodes(await runEach(fake, FAILING, [5])), [0]);
});

/** A regression that another kind of host has confirmed. This one is twice as fast, and has a baseline of its own. */
async function confirmedElsewhere(fake: FakeSuiteRunner): Promise<void> {
  await runEach(fake, FAILING, [2.5, 2.6, 2.4, 2.5]);
  const { cpu } = readSuiteHistory(fake.reports).suiteRuns[0].machine;
  moveHost(fake, { cpu: "set aside" });
  assert.equal((await runEach(fake, FAILING, [5, 5, 5, 5, 25, 25, 25])).at(-1)?.exitCode, 1);
  moveHost(fake, { cpu: "another CPU" });
  moveHost(fake, { cpu }, (i) => i < 4);
}

test("a regression of one kind of host fails on another, unless that is back at its own baseline", async (t) => {
  const fake = fakeSuiteRunner(t);
  await confirmedElsewhere(fake);
  const results = await runEach(fake, FAILING, [null, 12, 2.5, 5, 2.5, 2.5, 2.5, 12]);
  assert.deepEqual(exitCodes(results), [1, 1, 0, 1, 0, 0, 0, 0], "three good values close it");
  assert.match(results[1]?.headline ?? "", /on another kind of host \(another CPU, .* own baseline of 2\.50 ms/);
  moveHost(fake, { cpu: "a third CPU" }, (i) => i < 4 || i > 10);
  assert.deepEqual(exitCodes(await runEach(fake, FAILING, [7])), [0], "and so they do for a new kind of host");
});

slowTest("an acceptance, or a fix on the host that confirmed it, closes an inherited regression", async (t) => {
  const fake = fakeSuiteRunner(t);
  await confirmedElsewhere(fake);
  const [failed] = (await runEach(fake, FAILING, [12])) as [DecidedSuiteRun];
  assert.deepEqual(exitCodes(await runEach(fake, `${FAILING}${accepting(failed)}`, [12])), [0]);
  assert.deepEqual(exitCodes(await runEach(fake, FAILING, [null, 5])), [1, 1]);
  moveHost(fake, { cpu: "another CPU" }, (i) => i === 14);
  assert.deepEqual(exitCodes(await runEach(fake, FAILING, [null])), [3], "no regression, but no value either");
});

test("a probable step warns, and stays out of the baseline, until it is accepted", async (t) => {
  const fake = fakeSuiteRunner(t);
  const warningOf = ({ outcome }: DecidedSuiteRun) =>
    outcome.notes.find(({ subject }) => subject === "unconfirmed values");
  const results = await runEach(fake, FAILING, [5, 5.5, 4.6, 5.3, 4.7, 6.9, 6.6, 7.2, 6.5, 7.1, 6.8]);
  const last = results.at(-1) as DecidedSuiteRun;
  assert.ok(results.slice(-3).every((one) => one.exitCode === 0 && warningOf(one) !== undefined));
  assert.match(warningOf(last)?.summary ?? "", /^A probable step, .*5\.00 ms to 6\.85 ms \(\+37 %\) since 2026-01-06/);
  assert.match(
    terminalText(suiteRunResult(last, fake.reports, fake.reports, readSuiteHistory)),
    / 6\.80 ms +5\.00 ms +\+36 %/,
  );
  const page = readFileSync(join(fake.reports, "index.html"), "utf8");
  assert.match(
    page,
    /<h1>Suspected regression: .*since: 2026-01-06T.*cannot detect a change of 20 %.*name the previous build with --against/s,
  );
  const entry = /\{.*\}/.exec(warningOf(last)?.details?.[0] ?? "")?.[0];
  assert.deepEqual((await runEach(fake, `${FAILING}accepted: [${entry}]\n`, [6.9])).map(warningOf), [undefined]);
});

test("a tracked percentile that the load cannot supply gets a warning, whose remedy ends it", async () => {
  const warningsAt = async (rate: string | undefined, tracking: string) => {
    const text = HEAD.replace("[steady]", `[{ plan: steady, ${rate}, duration: 10s, ${tracking} }]`);
    return suiteWarnings(await loadSuite("-", { registry: BUILT_IN }, text));
  };
  for (const tracking of ["metrics: [put.steady.p99]", "thresholds: [put.steady.p99 < baseline + 10%]"]) {
    const [warning = ""] = await warningsAt("rate: 50", tracking);
    assert.match(warning, /^steady: the tracked metric put\.steady\.p99 is unlikely to be measured, .* 1,000 samples/);
    assert.deepEqual(await warningsAt(/rate: \d+/.exec(warning)?.[0], tracking), []);
  }
});

test("a drift names its first and latest build, and is accepted at its present level", async (t) => {
  const fake = fakeSuiteRunner(t);
  const drifting = Array.from({ length: 21 }, (_, i) => 8 * 1.02 ** i);
  const results = await runEach(fake, FAILING, drifting);
  assert.equal(exitCodes(results).indexOf(1), 19);
  const last = results.at(-1) as DecidedSuiteRun;
  assert.match(last.headline, /since 2026-01-02, a gradual drift between 1\.0 \(aaaaaaa\) and 1\.0 \(bbbbbbb\)/);
  assert.deepEqual(exitCodes(await runEach(fake, `${FAILING}${accepting(last)}`, [12, 12])), [0, 0]);
});

/** The suite `text`, with its plan at another rate. */
function atRate(rate: number, text: string): Promise<Suite> {
  return loadSuite("-", { registry: BUILT_IN }, text.replace("[steady]", `[{ plan: steady, rate: ${rate} }]`));
}

function seriesNotes(results: readonly DecidedSuiteRun[]): readonly (string | undefined)[] {
  return results.map(({ outcome }) => outcome.notes.find(({ subject }) => subject === "series of steady")?.summary);
}

test("an edited plan starts a new series and says so once, and a revert continues the old one", async (t) => {
  const fake = fakeSuiteRunner(t);
  await runEach(fake, await atRate(100, FAILING), GOOD);
  const edited = await runEach(fake, await atRate(900, FAILING), [25]);
  const note = "steady: the plan changed (phases) after 2026-01-06, so its metrics start a new series";
  assert.ok(terminalText(suiteRunResult(edited[0] as DecidedSuiteRun, "", "", readSuiteHistory)).includes(note));
  assert.ok(readFileSync(join(fake.reports, "index.html"), "utf8").includes(note));
  edited.push(...(await runEach(fake, await atRate(900, FAILING), [25, 25, 25])));
  assert.deepEqual(exitCodes(edited), [0, 0, 0, 0]);
  assert.deepEqual(seriesNotes(edited), [note, undefined, undefined, undefined]);
  const page = readFileSync(join(fake.reports, "index.html"), "utf8");
  assert.match(page, /class="labels of-notes"><i[^>]*><\/i><span[^>]*>the plan changed \(phases\)/);
  assert.match(page, /No change points/);
  const reverted = await runEach(fake, await atRate(100, FAILING), [25, 25, 25]);
  assert.match(seriesNotes(reverted)[0] ?? "", /continue the series that ended on 2026-01-06$/);
  assert.deepEqual(exitCodes(reverted), [0, 0, 1]);
});

test("an edit does not hide an unresolved regression, which ends when it is accepted or shown to be fixed", async (t) => {
  const fake = fakeSuiteRunner(t);
  await runEach(fake, await atRate(100, FAILING), [...GOOD, 25, 25, 25]);
  const [edited] = (await runEach(fake, await atRate(900, FAILING), [5])) as [DecidedSuiteRun];
  assert.equal(edited.exitCode, 3);
  assert.match(edited.headline, / may have regressed: .* since 2026-01-07, .*; it was open when the plan changed/);
  assert.deepEqual(exitCodes(await runEach(fake, await atRate(900, `${FAILING}${accepting(edited)}`), [5])), [0]);
  assert.deepEqual(exitCodes(await runEach(fake, await atRate(100, FAILING), [25, 5])), [1, 0]);
  assert.deepEqual(exitCodes(await runEach(fake, await atRate(900, FAILING), [5])), [0]);
});

test("a baseline threshold is neither missed nor measured again because of an edit", async (t) => {
  const [fake, suite] = [fakeSuiteRunner(t), `${HEAD}thresholds: [put.steady.p99 < baseline + 10%]\n`];
  await runEach(fake, await atRate(100, suite), [5, 5]);
  const results = await runEach(fake, await atRate(900, suite), [25, 25]);
  assert.deepEqual([exitCodes(results), fake.ran.length], [[3, 0], 4]);
  assert.match(results[0]?.headline ?? "", /no baseline yet, because the plan changed \(phases\)/);
});

test("a history without fingerprints keeps its series, unless the upgrade revised the shipped plan", async (t) => {
  for (const isRevised of [false, true]) {
    const [fake, suite] = [fakeSuiteRunner(t), await suiteOf(FAILING)];
    const withFingerprint = (fingerprint: Entry["fingerprint"] | undefined): Suite => ({
      ...suite,
      entries: suite.entries.map((entry) => ({ ...entry, fingerprint })),
    });
    await runEach(fake, withFingerprint(undefined), GOOD);
    const upgraded = withFingerprint({ id: "a", keys: {}, ...(isRevised ? { isRevised } : {}) });
    const results = await runEach(fake, upgraded, [25, 25, 25]);
    assert.deepEqual(exitCodes(results), [0, 0, isRevised ? 0 : 1]);
    assert.equal(/changed with this version of faultline/.test(seriesNotes(results)[0] ?? ""), isRevised);
  }
});

test("a metric keeps its baseline and chart across the change of its name, and a level of zero is shown as at most the floor", async (t) => {
  const fake = fakeSuiteRunner(t);
  const runWith = async (name: string, value: number): Promise<DecidedSuiteRun> =>
    await fake.run(await suiteOf(`${HEAD}metrics: [${name}]\nregressions: fail\n`), () => ({
      figures: [{ name, value, unit: "share", better: "lower" }],
    }));
  for (let i = 0; i < 6; i++) await runWith("put.steady.unanswered", 0);
  for (let i = 0; i < 2; i++) await runWith("put.steady.errors", 0.04);
  assert.match((await runWith("put.steady.errors", 0.04)).headline, / has regressed: .* from at most 0\.1 % to 4 % /);
  const page = readFileSync(join(fake.reports, "index.html"), "utf8");
  assert.deepEqual(page.match(/(?<=id="chart-\d+"><figcaption><h3>)[^<]+/g), ["Put error rate in steady"]);
});

slowTest("a suite that fails on regressions warns while it has no baseline", async (t) => {
  const results = await runEach(fakeSuiteRunner(t), FAILING, [5, 5, 5, 5]);
  assert.deepEqual(
    results.map(({ outcome }) => outcome.notes.some(({ subject }) => subject === "regressions")),
    [true, true, true, false],
  );
});

test("a baseline threshold is inconclusive without a baseline, and a miss never becomes the baseline", async (t) => {
  const [fake, suite] = [fakeSuiteRunner(t), `${HEAD}thresholds: [put.steady.p99 < baseline + 10%]\n`];
  const results = await runEach(fake, suite, [5, 5.2, null, 5.8, 5.8, 5.8, 5.8, 5.8]);
  assert.deepEqual(exitCodes(results), [3, 0, 3, 1, 1, 1, 1, 1]);
  assert.match(results[0]?.headline ?? "", /no baseline yet/);
  const last = results.at(-1) as DecidedSuiteRun;
  assert.match(last.headline, /baseline \+ 10%: missed with 5\.80 ms \(baseline 5\.10 ms, limit 5\.61 ms\)/);
  const leftOutIn = ({ outcome }: DecidedSuiteRun) => /leaves out (\d+) earlier/.exec(JSON.stringify(outcome))?.[1];
  assert.deepEqual(results.slice(3).map(leftOutIn), [undefined, "1", "2", "3", "4"], "unlike the table's baseline");
  assert.equal(last.runs[0]?.times, 3, "a miss is measured again");
  assert.match(fake.logged.at(-1) ?? "", /^MISSED .*: put\.steady\.p99 < baseline \+ 10%\n/);
  assert.doesNotMatch(last.runs[0]?.command ?? "", /baseline/);
  assert.deepEqual(exitCodes(await runEach(fake, `${suite}${accepting(last)}`, [5.8, 6.5])), [0, 1]);
});

test("a single run rejects a baseline threshold", () => {
  const read = parseThreshold("put.steady.p99 < baseline + 10%", new Map([["put.steady.p50", "ns"]]));
  assert.match(String(read), /a single run has no history and so no baseline/);
});

test("a suite cannot gate on regressions without tracking a metric", async () => {
  await assert.rejects(suiteOf(`${HEAD}regressions: fail\n`), /regressions: no metric is tracked/);
});

test("a corrected measure starts a new series, which is no regression and closes none", async (t) => {
  const name = "put.steady.throughput";
  const suite = await suiteOf(`${HEAD}metrics: [${name}]\nregressions: fail\n`);
  const afterCorrection = async (released: readonly number[]): Promise<DecidedSuiteRun[]> => {
    const fake = fakeSuiteRunner(t);
    const measure = (value: number) =>
      fake.run(suite, () => ({ figures: [{ name, value, unit: "per-second", better: "higher", revision: 2 }] }));
    for (const value of released) await measure(value);
    const file = join(fake.reports, SUITE_HISTORY_FILE);
    writeFileSync(file, readFileSync(file, "utf8").replaceAll(',"revision":2', ""));
    return [await measure(1), await measure(1), await measure(1)];
  };
  const healthy = await afterCorrection(GOOD);
  assert.deepEqual(exitCodes(healthy), [0, 0, 0]);
  assert.match(JSON.stringify(healthy[0]?.outcome.notes), /definition changed .* starts a new series/);
  const regressed = await afterCorrection([...GOOD, 1, 1, 1]);
  assert.match(
    regressed[2]?.headline ?? "",
    / may have regressed: .* it was open when the method of measurement changed/,
  );
});

test("the throughput of a phase in slices keeps its series, because its values have not changed", async () => {
  const names = ["request.steady.throughput", "request.sliced.throughput", "request.steady.errors"];
  const entry = (await suiteOf(HEAD)).entries.find(({ part }) => part === "plans") as Entry;
  const sliced = entry.plan.phases.find(({ slices }) => slices !== undefined);
  const samples = {
    environment: { proxy: "embedded toxiproxy 2" },
    stretches: [
      { name: "steady", phase: "steady", classes: [], outagesNs: {} },
      { name: "sliced", phase: sliced?.name, classes: [], outagesNs: {} },
    ],
  } as unknown as Samples;
  const figures = names.map((name) => ({ name, value: 1, unit: "per-second", better: "higher", samples: 1 }) as const);
  const revisions = trackedValues({ ...entry, metrics: names }, { figures, samples }).map(({ revision }) => revision);
  assert.deepEqual(revisions, [2, undefined, undefined]);
  const doubted = figures.map((figure) => ({ ...figure, qualifiers: [{ kind: "lower-bound" }] }));
  assert.equal(trackedValues({ ...entry, metrics: names }, { figures: doubted, samples })[0]?.caveat, "a lower bound");
});

test("a job that builds into a new folder each night finds a regression, and keeps its acceptance", async (t) => {
  const fake = fakeSuiteRunner(t);
  let night = 0;
  const runNights = async (text: string, values: readonly number[]): Promise<DecidedSuiteRun[]> => {
    const results: DecidedSuiteRun[] = [];
    for (const ms of values) results.push(...(await runEach(fake, `${text}targets: [etcd=b/${++night}]\n`, [ms])));
    return results;
  };
  const results = await runNights(FAILING, [...GOOD.map((ms) => ms / 3), 9, 9, 9]);
  assert.deepEqual(exitCodes(results), [0, 0, 0, 0, 0, 0, 0, 0, 1]);
  const confirmed = results.at(-1) as DecidedSuiteRun;
  assert.match(confirmed.headline, /^steady on etcd=b\/9 has regressed: .* between etcd=b\/6 and etcd=b\/7/);
  assert.match(
    terminalText(suiteRunResult(confirmed, "", "", readSuiteHistory)),
    /etcd=b\/9 continues the series of etcd=b\/8,/,
  );
  assert.deepEqual(confirmed.outcome.notes.filter(isActionable), []);
  const dashboard = readFileSync(join(fake.reports, "index.html"), "utf8");
  assert.match(dashboard, /1 unresolved regression<.*steady on etcd=b\/9<div class="soft">and 8 earlier builds/s);
  const [trend] = trendsOf(readSuiteHistory(fake.reports).suiteRuns);
  assert.deepEqual(
    trend?.lines.map(({ target, points }) => [target, points.length]),
    [["etcd=b/9", 9]],
  );
  assert.deepEqual(
    exitCodes(await runNights(`${FAILING}${accepting(confirmed)}`, [9, 9, 45, 45, 45])),
    [0, 0, 0, 0, 1],
  );
  const [split] = await runEach(fake, `${FAILING}targets: [etcd=x, etcd=y]\n`, [9]);
  assert.match(JSON.stringify(split?.outcome.notes), /etcd=x starts a new series, because it is unclear which/);
});

test("a new commit is held to the baseline of the one that it replaced, beside a path that stays", async (t) => {
  const fake = fakeSuiteRunner(t);
  const head = HEAD.replace("[steady]", "[{ plan: steady, thresholds: [put.steady.p99 < baseline + 10%] }]");
  const suiteAt = (revision: string): Promise<Suite> =>
    loadSuite("-", { registry: BUILT_IN, trust: true }, `${head}targets: [ts=old, "ts@git:.#${revision}"]`);
  await runEach(fake, await suiteAt("monday"), [5]);
  const [slow] = await runEach(fake, await suiteAt("tuesday"), [9]);
  const [stayed, replaced] = slow?.runs ?? [];
  assert.match(JSON.stringify(slow?.outcome.reasons), /#tuesday: [^"]*missed with 9.00 ms \(baseline 5.00 ms/);
  assert.deepEqual([replaced?.target, replaced?.times], ["ts@git:.#tuesday", stayed?.times]);
  assert.match(replaced?.command ?? "", / 'ts@git:\.#aaaaaaa'/);
});

test("a regression in rotating folders outlasts a missing build and a repeat of a good one", async (t) => {
  const fake = fakeSuiteRunner(t);
  const suiteAt = (build: number | string): string => `${FAILING}targets: [etcd=/ci/builds/${build}/amd64/etcd]\n`;
  const night = async (build: number, ms: number) => (await runEach(fake, suiteAt(build), [ms]))[0] as DecidedSuiteRun;
  const dashboard = (): string => readFileSync(join(fake.reports, "index.html"), "utf8");
  await night(0, 5);
  assert.equal(
    dashboard()
      .split('id="suite-runs"')[0]
      .match(/checked for regressions/g)?.length,
    1,
  );
  for (const [index, ms] of [...GOOD, 25, 25].entries()) await night(index % 3, ms);
  assert.equal((await night(2, 25)).exitCode, 1);
  assert.match(dashboard(), /(<td class=p>✓){7}(<td class=w>!){2}<td class=f>✗<\/tr>/);

  const missing = await fake.run(await suiteOf(suiteAt("missing")), () => ({
    exitCode: 69,
    version: null,
    headline: "no such program",
  }));
  assert.equal(missing.exitCode, 1);
  assert.match(
    missing.headline,
    /^steady on \S+missing\S+ was not measured, so an earlier regression remains unresolved: /,
  );
  assert.doesNotMatch(terminalText(suiteRunResult(missing, "", "", readSuiteHistory)), /1 more|continues the series/);
  assert.match(dashboard(), /was not measured, so an earlier regression remains unresolved/);

  const next = suiteRunResult(await night(8, 25), "", "", readSuiteHistory);
  for (const verbose of [false, true])
    assert.deepEqual(terminalText(next, { verbose }).match(/\S+ continues the series of \S+/g), [
      "etcd=…/8/amd64/etcd continues the series of etcd=…/2/amd64/etcd,",
    ]);
  assert.deepEqual(exitCodes([await night(1, 5), await night(9, 25)]), [0, 1]);
});
