/** `faultline merge` combines the results and report folders of several shards into one suite run. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { existsSync, globSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import type { SuiteRun } from "../../../src/harness/model/suite-run.ts";
import { fakeSuiteRunner, type ScriptedResult, suiteOf } from "../../harness/suite/fake-runner.ts";
import { Faultline, faultline } from "../../support/faultline.ts";
import { faultlineInProcess } from "../../support/in-process.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { assertShows, reasonsOf } from "../../support/shown.ts";
import { runShard } from "./shards.ts";

const BROKEN: ScriptedResult = { exitCode: 2, headline: "A read was stale", broken: ["linearizable"] };

test("the merged suite run has every shard's reports and the most severe exit code", async (t) => {
  const out = temporaryFolder(t);
  const [a, b] = [await runShard(t, "own", {}), await runShard(t, "own", BROKEN, 2)];
  const { code, stdout, stderr } = await faultline("merge", a, b, "--out", out, "--json");
  assert.equal(code, 2, stderr);
  const { night, runs, headline, outcome } = JSON.parse(stdout) as SuiteRun;
  assertShows(headline, BROKEN.headline);
  assert.deepEqual(
    runs.map((run) => run.outcome),
    ["inconclusive", "failed"],
  );
  assert.equal(outcome.reasons.length, 2);
  assert.deepEqual(
    runs.map(({ report }) => report),
    [1, 2].map((number) => join(night, `machine-${number}`, "run-1", "report.html")),
  );
  for (const { report } of runs) assert.equal(readFileSync(join(out, report ?? ""), "utf8"), "a page");
  assert.match(readFileSync(join(out, "index.html"), "utf8"), /href="[^"]*machine-2\/run-1\/report\.html"/);
});

test("neither merge nor report passes on the program or the consent of a stored command", async (t) => {
  const [shard, out] = [await runShard(t, "own", BROKEN), temporaryFolder(t)];
  const history = join(shard, "history.jsonl");
  const stored = JSON.parse(readFileSync(history, "utf8")) as SuiteRun;
  const runs = stored.runs.map((run) => ({ ...run, command: "node theirs.js run steady --trust --seed 7" }));
  writeFileSync(history, `${JSON.stringify({ ...stored, runs })}\n`);
  const { stdout } = await faultlineInProcess("merge", shard, "--out", out);
  await faultlineInProcess("report", shard);
  for (const shown of [stdout, ...[out, shard].map((folder) => readFileSync(join(folder, "index.html"), "utf8"))]) {
    assert.ok(shown.includes(" run steady --seed 7"), shown);
    assert.doesNotMatch(shown, /theirs\.js|steady --trust/);
  }
});

test("an older result does not stand in for a shard whose latest run was interrupted", async (t) => {
  const fake = fakeSuiteRunner(t);
  fake.startMs = Date.now();
  const suite = await suiteOf("name: own\nbudget: 10m\nmustFail: null\nplans: [steady]\n");
  await fake.run(suite, () => ({}));
  const interrupted = await fake.run(suite, (_, __, stop) => {
    stop("SIGTERM");
    return { exitCode: 143 };
  });
  const { code, stdout } = await faultline("merge", fake.reports, "--out", join(fake.reports, "merged"), "--json");
  const { outcome, headline } = JSON.parse(stdout);
  assert.deepEqual([code, reasonsOf(outcome)], [3, ["not-comparable"]]);
  assertShows(headline, interrupted.night);
});

test("a suite that fails on regressions has no verdict if its history does not fit into the heap", async (t) => {
  const [fake, merged] = [fakeSuiteRunner(t), fakeSuiteRunner(t)];
  fake.startMs = Date.now();
  const suite = await suiteOf("name: own\nbudget: 10m\nmustFail: null\nmetrics: [put.steady.p99]\nplans: [steady]\n");
  const figures = [{ name: "put.steady.p99", value: 5e6, unit: "ns", better: "lower" }] as const;
  const earlier = await fake.run(suite, () => ({ figures }));
  // The heap that a suite run needs is estimated from the length of its line, which spaces add to cheaply.
  const history = `${JSON.stringify(earlier).padEnd(2 ** 20)}\n`.repeat(30);
  writeFileSync(join(merged.reports, "history.jsonl"), history);
  const args = ["merge", fake.reports, "--out", merged.reports, "--json"];
  const { code, stdout, stderr } = await new Faultline(args, ["--max-old-space-size=64"]).ended;
  assert.equal(code, 3, stderr);
  const [reason, ...others] = (JSON.parse(stdout) as SuiteRun).outcome?.reasons ?? [];
  assert.deepEqual([reason?.subject, reason?.cause, others], ["history", "not-comparable", []]);
  assert.match(reason?.summary ?? "", /history\.jsonl\D+\d+.*\bheap\b/);
});

/** Runs a shard for each of `keeps` in a new folder, as a CI job does. Each has five runs that end with `fate`. */
async function shardsOfNight(t: TestContext, night: number, keeps: readonly string[], fate: ScriptedResult) {
  const folders: string[] = [];
  for (const [i, keep] of keeps.entries()) {
    const fake = fakeSuiteRunner(t);
    fake.startMs = Date.now() - (100 - night) * 60_000;
    fake.spendsBudget = true;
    const suite = await suiteOf(`name: own\nbudget: 10m\nmustFail: null\nsearch: [steady]\nkeep: { ${keep} }\n`);
    const shard = { index: i + 1, of: keeps.length };
    await fake.run(suite, (_, count) => ({ ...fate, tookMs: count === 5 ? 600_000 : 1 }), { shard });
    folders.push(fake.reports);
  }
  return folders;
}

async function merge(out: string, shards: readonly string[]): Promise<SuiteRun> {
  return JSON.parse((await faultlineInProcess("merge", ...shards, "--out", out, "--json")).stdout);
}

const foldersIn = (out: string): readonly string[] => globSync("*-own*", { cwd: out }).sort();

test("merge applies the largest of each limit, and spares the first run of a lasting failure", async (t) => {
  const out = fakeSuiteRunner(t).reports;
  const keeps = ["suiteRuns: 2, failuresPerKind: 1", "suiteRuns: 1, failuresPerKind: 3"];
  const nights: string[] = [];
  for (const [i, fate] of [{}, BROKEN, BROKEN, BROKEN, BROKEN].entries()) {
    const { night, runs } = await merge(out, await shardsOfNight(t, i, keeps, fate));
    nights.push(night);
    if (fate === BROKEN) assert.ok(existsSync(join(out, dirname(runs[0]?.report ?? ""), "data", "wal.gz")), night);
  }
  const runOf = (night: number, machine: number): string => `${nights[night]}/machine-${machine}/run-1/report.html`;
  assert.deepEqual(globSync("*/**/*.html", { cwd: out }).sort(), [runOf(1, 1), runOf(3, 2), runOf(4, 1), runOf(4, 2)]);
  assert.deepEqual(foldersIn(out), [nights[1], nights[3], nights[4]]);
  assert.ok(readFileSync(join(out, "carry-over.txt"), "utf8").includes(`./${nights[1]}/night.jsonl\n`));

  const passed = await merge(out, await shardsOfNight(t, 5, keeps, {}));
  assert.deepEqual(foldersIn(out), [nights[4], passed.night]);
});

test("the total limits merged runs too, and the result links to no report that it has deleted", async (t) => {
  const out = fakeSuiteRunner(t).reports;
  const shards = await shardsOfNight(t, 0, ["total: 1MB", "total: 1MB"], BROKEN);
  for (const shard of shards)
    for (const page of globSync(join(shard, "*/run-1/report.html")))
      writeFileSync(page, randomBytes(600_000), { flush: true });
  const { night, runs } = await merge(out, shards);
  const kept = [`${night}/machine-2/run-1/report.html`];
  assert.deepEqual([globSync("*/**/*.html", { cwd: out }), runs.map(({ report }) => report)], [kept, kept]);
});

test("merge deletes nothing if a shard has no limits, and never a folder without a journal", async (t) => {
  const out = fakeSuiteRunner(t).reports;
  const night = (i: number) => shardsOfNight(t, i, ["suiteRuns: 1", "suiteRuns: 1"], {});
  const withoutJournal = await merge(out, await night(0));
  rmSync(join(out, withoutJournal.night, "night.jsonl"));
  await merge(out, await night(1));
  const shards = await night(2);
  const history = join(shards[1] as string, "history.jsonl");
  writeFileSync(history, JSON.stringify({ ...JSON.parse(readFileSync(history, "utf8")), keep: undefined }));
  assert.equal((await merge(out, shards)).exitCode, 0);
  assert.equal(foldersIn(out).length, 3);
  const last = await merge(out, await night(3));
  assert.deepEqual(foldersIn(out), [withoutJournal.night, last.night]);
});

test("the next merge deletes the folder of one that was killed while it copied", async (t) => {
  const out = fakeSuiteRunner(t).reports;
  const shards = await shardsOfNight(t, 0, ["", ""], BROKEN);
  const killsItself = `import fs from "node:fs"; import { syncBuiltinESMExports } from "node:module";
    const copy = fs.copyFileSync;
    fs.copyFileSync = (...args) => { copy(...args); process.kill(process.pid, "SIGKILL"); };
    syncBuiltinESMExports();`;
  const preload = `--import=data:text/javascript,${encodeURIComponent(killsItself)}`;
  assert.equal((await new Faultline(["merge", ...shards, "--out", out], [preload]).ended).signal, "SIGKILL");
  assert.equal(foldersIn(out).length, 1);
  const { night, runs } = await merge(out, shards);
  assert.deepEqual(foldersIn(out), [night]);
  assert.ok(existsSync(join(out, runs[0]?.report ?? "")));
});

test("a merge that is in the history keeps its folder, even if its journal lacks the last line", async (t) => {
  const out = fakeSuiteRunner(t).reports;
  const first = await merge(out, await shardsOfNight(t, 0, ["", ""], BROKEN));
  const journal = join(out, first.night, "night.jsonl");
  const lines = readFileSync(journal, "utf8").trimEnd().split("\n");
  assert.equal(JSON.parse(lines.pop()).type, "left");
  writeFileSync(journal, `${lines.join("\n")}\n`);
  await merge(out, await shardsOfNight(t, 1, ["", ""], BROKEN));
  assert.ok(existsSync(join(out, first.runs[0]?.report ?? "missing")));
});
