/** Whole suite runs with scripted results: scheduling, reruns, resuming, searches and the self-check. */

import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { ABOUT_RUN } from "../../../src/harness/model/outcome.ts";
import type { SuiteRun } from "../../../src/harness/model/suite-run.ts";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";
import { argumentsOf } from "../../../src/harness/suite/run/run-arguments.ts";
import { jobsOf } from "../../../src/harness/suite/schedule.ts";
import { slowTest } from "../../support/effort.ts";
import fc from "../../support/fast-check.ts";
import { doubt } from "../reproduce/failures.ts";
import { fakeSuiteRunner, type Script, type ScriptedResult, suiteOf } from "./fake-runner.ts";

const TWO_BY_TWO = "name: two\nbudget: 10m\nmustFail: null\ntargets: [ts, etcd]\nplans: [steady, short]\n";
const BROKEN: ScriptedResult = { exitCode: 2, headline: "A read was stale", broken: ["linearizable"] };

function outcomes({ runs }: SuiteRun): readonly string[] {
  return runs.map(({ plan, target, outcome }) => `${plan} on ${target}: ${outcome}`);
}

test("a failed run does not stop the others, has its data compressed, and decides the outcome", async (t) => {
  const fake = fakeSuiteRunner(t);
  const suiteRun = await fake.run(await suiteOf(TWO_BY_TWO), (run) => (run === "steady on etcd" ? BROKEN : {}));
  assert.deepEqual(outcomes(suiteRun), [
    "steady on ts: passed",
    "steady on etcd: failed",
    "short on ts: passed",
    "short on etcd: passed",
  ]);
  assert.equal(suiteRun.exitCode, 2);
  assert.equal(suiteRun.headline, "steady on etcd: A read was stale; 3 of 4 passed, 1 failed");
  assert.deepEqual(readSuiteHistory(fake.reports).suiteRuns, [suiteRun]);
  const folder = join(fake.reports, suiteRun.night);
  assert.equal(suiteRun.runs[1]?.report, join(suiteRun.night, "run-2", "report.html"));
  assert.equal(existsSync(join(folder, "run-2", "data", "wal")), false);
  assert.equal(gunzipSync(readFileSync(join(folder, "run-2", "data", "wal.gz"))).length, 50_000);
  assert.match(suiteRun.runs[1]?.command ?? "", /^faultline run steady --target etcd --seed \d+$/);
});

slowTest("all targets get the same seed, and the suite's seed determines the seeds of all runs", async (t) => {
  const fake = fakeSuiteRunner(t);
  const suite = await suiteOf(TWO_BY_TWO);
  await fake.run(suite, () => ({}), { seed: 9 });
  const seeds = fake.ran.map((run) => run.split(" ").at(-1));
  assert.equal(seeds[0], seeds[1]);
  assert.notEqual(seeds[1], seeds[2]);
  await fake.run(suite, () => ({}), { seed: 9 });
  assert.deepEqual(fake.ran.slice(4), fake.ran.slice(0, 4));
});

test("a threshold fails if two of three runs miss it, and a violation is never rerun", async (t) => {
  const suite = await suiteOf("name: one\nbudget: 10m\nmustFail: null\nplans: [steady]\n");
  const missed: ScriptedResult = { exitCode: 1, headline: "Too slow", missed: ["put.steady.p99 < 50ms"] };
  const scenario = async (
    ...results: readonly ScriptedResult[]
  ): Promise<readonly [number, string | undefined, number]> => {
    const fake = fakeSuiteRunner(t);
    const suiteRun = await fake.run(suite, (_, count) => results[count - 1] ?? {});
    return [fake.ran.length, suiteRun.runs[0]?.outcome, suiteRun.exitCode];
  };
  assert.deepEqual(await scenario({}), [1, "passed", 0]);
  assert.deepEqual(await scenario(missed), [3, "passed", 0]);
  assert.deepEqual(await scenario(missed, {}, missed), [3, "failed", 1]);
  assert.deepEqual(await scenario(missed, missed, missed), [3, "failed", 1]);
  // No threshold is missed twice, so none of them fails.
  assert.deepEqual(await scenario(missed, { ...missed, missed: ["put.steady.p50 < 1ms"] }), [3, "passed", 0]);
  assert.deepEqual(await scenario(BROKEN), [1, "failed", 2]);
  assert.deepEqual(await scenario(missed, BROKEN), [2, "failed", 2]);
  assert.deepEqual(await scenario({ exitCode: 3, headline: "Undecided" }), [1, "inconclusive", 3]);
  assert.deepEqual(await scenario(missed, { exitCode: 3, headline: "Undecided" }), [3, "inconclusive", 3]);
  assert.deepEqual(await scenario({ exitCode: 69, headline: "no etcd", folder: null }), [1, "inconclusive", 69]);
});

test("an interrupted suite run is resumed, and enters the history once it is complete", async (t) => {
  const fake = fakeSuiteRunner(t);
  const suite = await suiteOf(TWO_BY_TWO);
  const first = await fake.run(suite, (_, count, stop) => {
    if (count < 3) return {};
    stop("SIGINT");
    return { exitCode: 130 };
  });
  assert.deepEqual(readSuiteHistory(fake.reports).suiteRuns, []);
  assert.equal(first.runs[2]?.headline, "Not run: the suite was interrupted");
  assert.equal(first.exitCode, 130);
  const second = await fake.run(suite, () => ({}));
  assert.equal(second.night, first.night);
  assert.equal(fake.ran.length, 5);
  assert.equal(fake.ran[3], fake.ran[2], "the interrupted run is repeated with the same seed");
  assert.equal(second.headline, "4 of 4 passed");
  assert.equal(readSuiteHistory(fake.reports).suiteRuns.length, 1);
  assert.notEqual((await fake.run(suite, () => ({}))).night, first.night, "a finished suite run is not resumed");
});

slowTest("--new, another version of faultline or another seed starts a new suite run", async (t) => {
  for (const [with1, with2] of [
    [{}, { startOver: true }],
    [{}, { version: "2" }],
    [{ seed: 1 }, { seed: 2 }],
  ]) {
    const fake = fakeSuiteRunner(t);
    const suite = await suiteOf(TWO_BY_TWO);
    const stopNow: Script = (_, __, stop) => {
      stop("SIGTERM");
      return {};
    };
    const stopped = await fake.run(suite, stopNow, with1);
    const next = await fake.run(suite, () => ({}), with2);
    assert.notEqual(next.night, stopped.night);
    assert.equal(fake.ran.length, 5);
  }
});

slowTest(
  "plans that do not fit into the budget are listed as skipped, and the suite run is inconclusive",
  async (t) => {
    const fake = fakeSuiteRunner(t);
    const suite = await suiteOf(TWO_BY_TWO);
    const suiteRun = await fake.run({ ...suite, budgetMs: 10_000 }, () => ({}));
    assert.equal(fake.ran.length, 0);
    assert.equal(suiteRun.exitCode, 3);
    assert.deepEqual(
      suiteRun.runs.map(({ outcome }) => outcome),
      Array(4).fill("skipped"),
    );
    assert.deepEqual(
      suiteRun.outcome.reasons.map(({ kind }) => kind),
      Array(4).fill("inconclusive"),
    );
  },
);

test("a known failure is reported but does not fail the suite; any other failure does", async (t) => {
  const suite = await suiteOf(
    `${TWO_BY_TWO}known: [{ target: etcd, plan: short, check: linearizable, issue: 15247 }]\n`,
  );
  const runWith = (result: ScriptedResult, where: string): Promise<SuiteRun> =>
    fakeSuiteRunner(t).run(suite, (run) => (run === where ? result : {}));
  const known = await runWith(BROKEN, "short on etcd");
  assert.deepEqual([known.exitCode, known.runs[3]?.outcome], [0, "known"]);
  assert.match(known.runs[3]?.headline ?? "", /known, issue 15247/);
  const absent = await runWith({}, "short on etcd");
  assert.match(absent.runs[3]?.headline ?? "", /known failure not seen: linearizable, issue 15247/);
  assert.doesNotMatch(absent.runs[2]?.headline ?? "", /known/);
  const more = await runWith({ ...BROKEN, broken: ["linearizable", "watch"] }, "short on etcd");
  assert.deepEqual([more.exitCode, more.runs[3]?.outcome], [2, "failed"]);
  const crashed = await runWith({ ...BROKEN, crashes: [null] }, "short on etcd");
  assert.equal(crashed.exitCode, 1);
  const elsewhere = await runWith(BROKEN, "short on ts");
  assert.equal(elsewhere.exitCode, 2);
});

slowTest("a search uses new seeds until the budget is spent, and keeps only the folders of failed runs", async (t) => {
  const fake = fakeSuiteRunner(t);
  const suite = await suiteOf("name: search\nbudget: 10m\nmustFail: null\ntargets: [ts, etcd]\nsearch: [short]\n");
  const suiteRun = await fake.run({ ...suite, budgetMs: 60_000 }, (_, count) => ({
    tookMs: 1_000,
    ...(count === 3 ? BROKEN : {}),
    ...(count === 12 ? { tookMs: 100_000 } : {}),
  }));
  assert.equal(fake.ran.length, 12);
  assert.equal(new Set(fake.ran).size, 12);
  assert.deepEqual(
    suiteRun.runs.map(({ target, outcome, times }) => [target, outcome, times]),
    [
      ["ts", "failed", undefined],
      ["ts", "passed", 5],
      ["etcd", "passed", 6],
    ],
  );
  const kept = fake.ran.map((_, i) => existsSync(join(fake.reports, suiteRun.night, `run-${i + 1}`)));
  assert.deepEqual(
    kept.flatMap((isKept, i) => (isKept ? [i + 1] : [])),
    [3],
  );
});

slowTest("a suite run is inconclusive if the self-check misses its deliberate bug three times", async (t) => {
  const suite = await suiteOf("name: own\nbudget: 10m\nplans: [steady]\n");
  const scenario = async (
    ...results: readonly ScriptedResult[]
  ): Promise<readonly [number, string | undefined, number]> => {
    const fake = fakeSuiteRunner(t);
    const suiteRun = await fake.run(suite, (_, count) => results[count - 1] ?? {});
    assert.deepEqual(suiteRun.runs[0]?.broken, []);
    return [fake.ran.length, suiteRun.runs[0]?.outcome, suiteRun.exitCode];
  };
  assert.deepEqual(await scenario(BROKEN), [2, "passed", 0]);
  assert.deepEqual(await scenario({}, { exitCode: 3 }, BROKEN), [4, "passed", 0]);
  assert.deepEqual(await scenario({}, { exitCode: 70, folder: null }, { exitCode: 1 }), [4, "inconclusive", 3]);
  assert.deepEqual(
    await scenario({}, {}, {}, BROKEN),
    [4, "inconclusive", 2],
    "a violation in another plan still counts",
  );
});

const ONE_PLAN = "name: one\nbudget: 10m\nmustFail: null\nplans: [steady]\n";
const ONE_SEARCH = "name: one\nbudget: 10m\nmustFail: null\nsearch: [short]\n";
const MISSED: ScriptedResult = { exitCode: 1, headline: "Too slow", missed: ["put.steady.p99 < 50ms"] };
const UNDECIDED: ScriptedResult = {
  exitCode: 3,
  headline: "The partition had no effect",
  evidence: [{ ...doubt("fault-unverified"), summary: "The partition had no effect" }],
};
/** A run that takes longer than any budget here, so that no further run fits. */
const LAST: ScriptedResult = { tookMs: 10_000_000 };

slowTest("no later run and no resumption erases a violation, a crash, a hang or a liveness failure", async (t) => {
  const liveness = (kind: "liveness" | "inconclusive"): ScriptedResult => ({
    evidence: [{ subject: "liveness", kind, summary: "n1 never served again" }],
  });
  const failures: readonly ScriptedResult[] = [
    BROKEN,
    { exitCode: 1, crashes: [null] },
    { exitCode: 1, ...liveness("liveness") },
    { exitCode: 3, ...liveness("inconclusive") },
    { exitCode: 143, evidence: [{ ...ABOUT_RUN, kind: "environment", summary: "The run was stopped" }] },
  ];
  const suites = await Promise.all([ONE_PLAN, ONE_SEARCH].map((text) => suiteOf(text)));
  const scenarios = fc.record({
    suite: fc.constantFrom(...suites),
    before: fc.array(fc.constantFrom<ScriptedResult>({}, MISSED), { maxLength: 2 }),
    failure: fc.constantFrom(...failures),
    alsoMissed: fc.boolean(),
    isInterrupted: fc.boolean(),
  });
  const holds = fc.property(scenarios, async ({ suite, before, failure, alsoMissed, isInterrupted }) => {
    const fake = fakeSuiteRunner(t);
    const results = [...before, alsoMissed ? { ...MISSED, ...failure } : failure];
    const script: Script = (_, count, stop) => {
      if (count !== results.length) return results[count - 1] ?? (count < 8 ? {} : LAST);
      if (!isInterrupted || (failure.exitCode as number) > 2) return results[count - 1] as ScriptedResult;
      stop("SIGINT");
      return { ...results[count - 1], exitCode: 130 };
    };
    let suiteRun = await fake.run(suite, script);
    if (readSuiteHistory(fake.reports).suiteRuns.length === 0) suiteRun = await fake.run(suite, script);
    fc.pre(fake.ran.length >= results.length);
    const kind = failure.evidence?.[0]?.kind ?? (failure.crashes === undefined ? "violation" : "crash");
    assert.notEqual(suiteRun.exitCode, 0);
    assert.ok(
      suiteRun.outcome.reasons.some((one) => one.kind === kind),
      suiteRun.headline,
    );
  });
  await fc.assert(holds, { numRuns: 40 });
});

slowTest("an error that follows from the suite's interruption is not recorded", async (t) => {
  const [fake, suite] = [fakeSuiteRunner(t), await suiteOf(ONE_PLAN)];
  await fake.run(suite, (_, __, stop) => {
    stop("SIGINT");
    return { exitCode: 69, headline: "go build was killed" };
  });
  assert.equal((await fake.run(suite, () => ({}))).exitCode, 0);
});

test("a suite run that is resumed with another build is inconclusive", async (t) => {
  const [fake, suite] = [fakeSuiteRunner(t), await suiteOf(TWO_BY_TWO)];
  const builtAt = (commit: string): ScriptedResult => ({ build: { version: "1", commit, dirty: false } });
  await fake.run(suite, (_, __, stop) => {
    stop("SIGINT");
    return builtAt("aaaaaaa");
  });
  const { exitCode, headline } = await fake.run(suite, () => builtAt("bbbbbbb"));
  assert.equal(exitCode, 3);
  assert.match(
    headline,
    /^steady on ts: Ran on 1 \(aaaaaaa\), but the target was then replaced by 1 \(bbbbbbb\); 3 of 4/,
  );
});

slowTest("a search tolerates one inconclusive run in three, with a warning, and no more", async (t) => {
  const suite = await suiteOf(ONE_SEARCH);
  const search = (inconclusive: number, all: number) =>
    fakeSuiteRunner(t).run(suite, (_, count) => ({
      folder: null,
      ...(count <= inconclusive ? UNDECIDED : {}),
      ...(count === all ? LAST : {}),
    }));
  const most = await search(99, 100);
  assert.equal(most.exitCode, 3);
  const counts = ({ runs }: SuiteRun) =>
    runs.map(({ outcome, times = 1, isTolerable }) => [outcome, times, isTolerable]);
  assert.deepEqual(counts(most), [
    ["inconclusive", 99, true],
    ["passed", 1, undefined],
  ]);
  assert.equal((await search(3, 8)).exitCode, 3);
  const few = await search(3, 9);
  assert.equal(few.exitCode, 0);
  assert.deepEqual(counts(few), [
    ["inconclusive", 3, true],
    ["passed", 6, undefined],
  ]);
  assert.deepEqual(
    few.outcome.notes.filter(({ kind }) => kind === "warning").map(({ subject }) => subject),
    ["short on ts"],
  );
});

slowTest("a search tolerates no check that threw, even behind a doubt that it does tolerate", async (t) => {
  const threw = { exitCode: 3, evidence: [doubt("fault-unverified"), doubt("check-threw")] };
  const results: readonly ScriptedResult[] = [UNDECIDED, threw, ...Array(9).fill({}), LAST];
  const { outcome } = await fakeSuiteRunner(t).run(await suiteOf(ONE_SEARCH), (_, count) => results[count - 1]);
  assert.deepEqual([outcome.exitCode, outcome.reasons.at(-1)?.cause], [3, "check-threw"]);
});

slowTest("the runs of a search are given the suite's thresholds", async () => {
  const suite = await suiteOf(`${ONE_SEARCH}thresholds: [put.steady.p99 < 50ms]\n`);
  assert.deepEqual(
    jobsOf(suite, []).map((job) => argumentsOf(job, suite, 1)),
    [["run", "short", "--target", "ts", "--threshold", "put.steady.p99 < 50ms", "--seed", "1"]],
  );
});

test("waiver measured-again stops at two misses in three runs, which a search makes with the same seed", async (t) => {
  const suite = await suiteOf(`${ONE_SEARCH}thresholds: [put.steady.p99 < 50ms]\n`);
  const scenario = async (...results: readonly ScriptedResult[]): Promise<readonly [number, number]> => {
    const fake = fakeSuiteRunner(t);
    const suiteRun = await fake.run(suite, (_, count) => ({
      ...results[count - 1],
      ...(count === results.length ? LAST : {}),
    }));
    return [suiteRun.exitCode, new Set(fake.ran).size];
  };
  assert.deepEqual(await scenario({}, MISSED, {}, MISSED, {}, {}), [1, 4]);
  assert.deepEqual(await scenario({}, MISSED, {}, {}, {}, {}), [0, 4]);
  assert.deepEqual(await scenario({}, {}, {}, MISSED), [3, 4]);
});

test("a comparison budget that `compare` would reject is rejected when the suite is loaded", async () => {
  const read = (budget: string) =>
    suiteOf(`name: own\nbudget: 24h\nagainst: ts\ncompare: [{ plan: steady, budget: ${budget} }]\n`);
  for (const budget of ["7m", "25h"])
    await assert.rejects(read(budget), /4:\d+ compare\.0\.budget: must be between 8m and 24h/);
  for (const budget of ["8m", "24h"]) await read(budget);
});
