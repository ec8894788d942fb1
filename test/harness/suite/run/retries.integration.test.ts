/** A suite repeats the runs that the host made inconclusive, and no others. */

import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { DOUBT_CAUSES, type DoubtCause } from "../../../../src/harness/model/doubts.ts";
import { about, type Evidence } from "../../../../src/harness/model/outcome.ts";
import { junitOf } from "../../../../src/harness/report/ci/junit.ts";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { mergeShards } from "../../../../src/harness/suite/result/merge.ts";
import type { DecidedSuiteRun } from "../../../../src/harness/suite/result/outcome.ts";
import { fakeSuiteRunner, type ScriptedResult, suiteOf } from "../fake-runner.ts";

const HEAD = "name: retries\nbudget: 10m\nmustFail: null\n";
const STEADY = await suiteOf(`${HEAD}plans: [steady]\n`);
const STALLED = stalledWith();
/** Spends the budget. */
const LAST: ScriptedResult = { tookMs: 10_000_000 };

function doubt(cause: DoubtCause): Evidence {
  return { subject: cause, kind: "inconclusive", cause, summary: cause };
}

function stalledWith(...more: Evidence[]): ScriptedResult {
  return { exitCode: 3, headline: "The host stalled", evidence: [doubt("host-stall"), ...more] };
}

function withP99(value: number): ScriptedResult {
  return { figures: [{ name: "put.steady.p99", value, unit: "ns", better: "lower" }] };
}

function waivedIn({ outcome }: DecidedSuiteRun): readonly string[] {
  return outcome.notes.filter(({ waived }) => waived?.by === "retried-run").map(({ summary }) => summary);
}

/** Runs one plan, whose runs pass once `results` are used up. */
async function play(t: TestContext, ...results: ScriptedResult[]): Promise<string> {
  const fake = fakeSuiteRunner(t);
  const suiteRun = await fake.run(STEADY, (_, count) => results[count - 1] ?? {});
  return `${suiteRun.outcome.status} after ${fake.ran.length}, ${waivedIn(suiteRun).length} waived`;
}

test("stalled attempts are retried with their seed, are all reported, and enter no baseline", async (t) => {
  const fake = fakeSuiteRunner(t);
  const suiteRun = await fake.run(STEADY, (_, count) => (count < 3 ? { ...STALLED, ...withP99(9e9) } : withP99(5e6)));
  const [{ seed, figures, superseded }] = suiteRun.runs;
  assert.equal(suiteRun.exitCode, 0);
  assert.deepEqual(fake.ran, Array(3).fill(`steady on ts ${seed}`));
  assert.deepEqual(figures, withP99(5e6).figures);
  assert.deepEqual(
    waivedIn(suiteRun),
    [1, 2].map((number) => `steady on ts: Attempt ${number} with seed ${seed} was retried: host-stall`),
  );
  assert.match(junitOf("retries", suiteRun.outcome), /<system-out>.*Attempt 1 .*\n.*Attempt 2 /);
  const dashboard = readFileSync(join(fake.reports, "index.html"), "utf8");
  assert.equal(superseded.length, 2);
  for (const { report } of superseded) assert.ok(existsSync(join(fake.reports, report)) && dashboard.includes(report));
  assert.deepEqual(readSuiteHistory(fake.reports).suiteRuns, [suiteRun]);
});

test("waiver retried-run stops after two retries, and at the end of the budget", async (t) => {
  assert.equal(await play(t, STALLED, STALLED, STALLED), "INCONCLUSIVE after 3, 2 waived");
  assert.equal(await play(t, { ...STALLED, ...LAST }), "INCONCLUSIVE after 1, 0 waived");
  assert.equal(await play(t, STALLED, { exitCode: 2, broken: ["linearizable"] }), "FAIL after 2, 1 waived");
});

test("waiver retried-run stops at a failure, an error or an unrelated doubt, and needs a stall", async (t) => {
  for (const kind of ["violation", "crash", "liveness", "regression", "bug", "environment"] as const)
    assert.match(await play(t, stalledWith({ subject: "run", kind, summary: "" })), /^(FAIL|INCONCLUSIVE) after 1, 0/);
  const related = ["generator-behind", "too-few-samples"];
  for (const cause of DOUBT_CAUSES.filter((name) => name !== "host-stall")) {
    const expected = related.includes(cause) ? "PASS after 2, 2 waived" : "INCONCLUSIVE after 1, 0 waived";
    assert.equal(await play(t, stalledWith(doubt(cause))), expected, cause);
  }
  assert.equal(await play(t, { exitCode: 3, evidence: related.map(doubt) }), "INCONCLUSIVE after 1, 0 waived");
});

test("a stalled run's missed threshold counts as a measurement, and a retried run does not", async (t) => {
  const text = "put.steady.p99 < 50ms";
  const missed = { exitCode: 1, missed: [text] };
  const both = { ...stalledWith({ ...about("threshold", text), kind: "threshold", summary: "slow" }), ...missed };
  assert.equal(await play(t, both), "PASS after 3, 1 waived");
  assert.equal(await play(t, both, missed), "FAIL after 3, 1 waived");
  assert.equal(await play(t, missed, STALLED, {}, missed), "FAIL after 4, 1 waived");
});

test("retries wait for the other plans, and resuming grants no more of them", async (t) => {
  const fake = fakeSuiteRunner(t);
  const suite = await suiteOf(`${HEAD}plans: [steady, short]\n`);
  await fake.run(suite, (_, count, stop) => {
    if (count === 3) stop("SIGINT");
    return count === 2 ? {} : STALLED;
  });
  const resumed = await fake.run(suite, () => ({ ...STALLED, ...withP99(9e9) }));
  assert.deepEqual(
    fake.ran.map((run) => run.split(" ")[0]),
    ["steady", "short", "steady", "steady"],
  );
  assert.deepEqual([resumed.exitCode, waivedIn(resumed).length, resumed.runs[0]?.figures], [3, 2, []]);
});

test("a search keeps its seeds despite retries, and a merge reports the attempts of every shard", async (t) => {
  const suite = await suiteOf(`${HEAD}search: [short]\n`);
  const shards = [];
  for (const index of [1, 2]) {
    const options = { shard: { index, of: 2 } };
    const quiet = fakeSuiteRunner(t);
    await quiet.run(suite, (_, count) => (count === 2 ? LAST : {}), options);
    const fake = fakeSuiteRunner(t);
    const suiteRun = await fake.run(suite, (_, count) => [STALLED, {}, STALLED][count - 1] ?? LAST, options);
    assert.deepEqual(
      fake.ran,
      quiet.ran.flatMap((run) => [run, run]),
    );
    shards.push({ folder: `dir${index}`, suiteRun, unfinished: null });
  }
  const merged = mergeShards(shards, { name: "merged", now: new Date(0), maxAgeMs: 1, history: [] });
  assert.equal(merged.exitCode, 0);
  assert.equal(new Set(waivedIn(merged)).size, 4);
});
