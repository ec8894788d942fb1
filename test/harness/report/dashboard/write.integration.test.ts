/** The trend dashboard, written from generated histories. */
import assert from "node:assert/strict";
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, test } from "node:test";
import { appendSuiteRun, SUITE_HISTORY_FILE } from "../../../../src/harness/history/suite-history.ts";
import type { SuiteRun } from "../../../../src/harness/model/suite-run.ts";
import { writeDashboard } from "../../../../src/harness/report/dashboard/write.ts";
import { HOSTILE } from "../example.ts";
import { onlyOwnScripts } from "../scripts-of-page.ts";
import { generatedHistory } from "./generated.ts";

const folders: string[] = [];
after(() => {
  for (const folder of folders) rmSync(folder, { recursive: true, force: true });
});

function reportsWith(suiteRuns: readonly SuiteRun[]): string {
  const folder = mkdtempSync(join(tmpdir(), "faultline-dashboard-"));
  folders.push(folder);
  writeFileSync(
    join(folder, SUITE_HISTORY_FILE),
    suiteRuns.map((suiteRun) => `${JSON.stringify(suiteRun)}\n`).join(""),
  );
  return folder;
}

function indexOf(suiteRuns: readonly SuiteRun[]): string {
  return readFileSync(writeDashboard(reportsWith(suiteRuns)), "utf8");
}

const MONTH = generatedHistory({ length: 60, plans: 7, metrics: 12, seed: 7, failures: 0.01 });

test("a year of 30 runs per day with 30 metrics each is shown in full, in under 2 MB", () => {
  const year = generatedHistory({ length: 365, plans: 10, metrics: 30, seed: 7, failures: 0.01 });
  const page = indexOf(year);
  assert.ok(page.length < 2_000_000, `${page.length} bytes`);
  assert.equal(page.split("<li>").length - 1, 365);
  assert.equal(page.split("<td class=f>").length - 1, failedRuns(year).length);
  assert.equal(page.split('class="line"').length - 1, 30 * 3, "30 charts of 3 targets");
  onlyOwnScripts(page);
});

function failedRuns(suiteRuns: readonly SuiteRun[]): SuiteRun["runs"] {
  return suiteRuns.flatMap(({ runs }) => runs.filter(({ outcome }) => outcome === "failed"));
}

test("suite runs are listed newest first, with the commands that reproduce their failures", () => {
  const page = indexOf(MONTH);
  const list = page.slice(page.indexOf('id="suite-runs"'), page.indexOf('id="chosen"'));
  const dates = [...list.matchAll(/<b>\w+ (\d+ \w+ \d+), 02:00 UTC<\/b>/g)].map(([, date]) =>
    Date.parse(`${date} UTC`),
  );
  assert.equal(dates.length, 60);
  assert.deepEqual(
    dates,
    [...dates].sort((a, b) => b - a),
  );
  const failed = failedRuns(MONTH);
  assert.ok(failed.length > 5);
  for (const { command } of failed) assert.ok(list.includes(`<pre>${command}</pre>`), command);
  const known = MONTH.flatMap(({ runs }) => runs.filter(({ outcome }) => outcome === "known"));
  for (const { command } of known) assert.equal(list.includes(command), false, "known failures are not listed");
});

test("the header shows the latest failures, since when they fail, and the known ones", () => {
  const head = indexOf(MONTH).split("<main>")[0] as string;
  assert.match(head, /<h2>writes on ts<\/h2>[\s\S]*?Failed in 3 suite runs, since Wed 16 Dec; last passed Tue 15 Dec/);
  assert.match(
    head,
    /<details><summary>Known failures: 1<\/summary><article class="run known"><h2>bugs\/etcd-15247 on etcd@3.7.3/,
  );
});

test("a change point names the versions around it, or the host if its probes changed too", () => {
  const page = indexOf(MONTH);
  const changes = page.slice(page.indexOf('id="changes"'), page.indexOf('id="runs"'));
  assert.match(changes, /: ts, between etcd-ts 3\.7\.\d+ \(node v20\.19\.0\) and etcd-ts 3\.7\.\d+ /);
  assert.match(changes, /noisy host: its cpu probe changed too/);
});

test("a suite run is marked noisy if a host probe was over 10% slower or faster", () => {
  const [suiteRun] = MONTH;
  assert.ok(suiteRun !== undefined);
  const marked = (ratio: number | null): boolean => {
    const probes = [{ name: "sync", beforeNs: 1e6, afterNs: 1e6, ratio }];
    return /Noisy host[^.]*sync [+-]1\d %/.test(indexOf([{ ...suiteRun, machine: { ...suiteRun.machine, probes } }]));
  };
  assert.deepEqual([1.12, 0.88, 1.08, 0.93, null].map(marked), [true, true, false, false, false]);
});

test("run reports are linked only if they still exist", () => {
  const folder = reportsWith(MONTH);
  const [kept, gone] = failedRuns(MONTH).slice(-2) as [SuiteRun["runs"][0], SuiteRun["runs"][0]];
  const path = join(folder, kept.report as string);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, "");
  const page = readFileSync(writeDashboard(folder), "utf8");
  assert.ok(page.includes(`href="${kept.report}"`));
  assert.equal(page.includes(`href="${gone.report}"`), false);
});

test("text from stores and suites is escaped", () => {
  const [suiteRun] = MONTH;
  assert.ok(suiteRun !== undefined);
  const runs = suiteRun.runs.map((run) => ({
    ...run,
    outcome: "failed" as const,
    plan: HOSTILE,
    target: HOSTILE,
    version: HOSTILE,
    headline: HOSTILE,
    command: HOSTILE,
    report: HOSTILE,
    figures: run.figures.map((metric) => ({ ...metric, name: HOSTILE })),
  }));
  const page = indexOf([
    { ...suiteRun, suite: HOSTILE, headline: HOSTILE, faultlineVersion: HOSTILE, exitCode: 2, runs },
  ]);
  onlyOwnScripts(page);
  assert.equal(/<script>alert|<b>bold/.test(page), false);
});

test("the dashboard handles an empty history, a torn line and a single suite run", () => {
  const folder = reportsWith([]);
  assert.match(readFileSync(writeDashboard(folder), "utf8"), /No suite runs yet/);
  appendFileSync(join(folder, SUITE_HISTORY_FILE), '{"format":1,"nig');
  appendSuiteRun(folder, MONTH[0] as SuiteRun);
  const page = readFileSync(writeDashboard(folder), "utf8");
  assert.match(page, /Skipped lines of history.jsonl \(corrupt, or written by a newer faultline\): 1\./);
  assert.equal(page.split("<li>").length - 1, 1);
});
