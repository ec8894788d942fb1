/** The suite history file: appending, and recovery from torn or unknown lines. */
import assert from "node:assert/strict";
import { appendFileSync, mkdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { SuiteRun } from "../../../src/harness/model/suite-run.ts";
import { writeDashboard } from "../../../src/harness/report/dashboard/write.ts";
import { refuseForeignFiles } from "../../../src/harness/stored/reports-folder.ts";
import {
  appendSuiteRun,
  incrementalReader,
  omissionTexts,
  readSuiteHistory,
  SUITE_HISTORY_FILE,
} from "../../../src/harness/stored/suite-history.ts";
import { temporaryFolder } from "../../support/resources.ts";

function suiteRunOf(id: string): SuiteRun {
  return {
    format: 1,
    night: id,
    suite: "nightly",
    startedAt: "2026-12-18T02:00:00.000Z",
    tookMs: 1_800_000,
    faultlineVersion: "0.1.0",
    machine: { cpu: "a CPU", cores: 2, node: "v20.19.0", filesystem: "ext4", probes: [] },
    exitCode: 0,
    headline: "Ünder 50 µs",
    runs: [],
  };
}

function makeReports(t: TestContext): string {
  const folder = temporaryFolder(t);
  return join(folder, "reports");
}

test("suite runs are read in the order of appending, and a new folder has none", (t) => {
  const reports = makeReports(t);
  assert.deepEqual(readSuiteHistory(reports), { suiteRuns: [], unreadableLines: [] });
  const suiteRuns = ["one", "two", "three"].map(suiteRunOf);
  for (const suiteRun of suiteRuns) appendSuiteRun(reports, suiteRun);
  assert.deepEqual(readSuiteHistory(reports), { suiteRuns, unreadableLines: [] });
});

test("a last line torn at any byte loses nothing else, before and after the next append", (t) => {
  const reports = makeReports(t);
  const file = join(reports, SUITE_HISTORY_FILE);
  appendSuiteRun(reports, suiteRunOf("whole"));
  const { length: whole } = readFileSync(file);
  appendSuiteRun(reports, suiteRunOf("torn"));
  const { length: both } = readFileSync(file);
  for (let size = both - 2; size > whole; size--) {
    truncateSync(file, size);
    assert.deepEqual(readSuiteHistory(reports), { suiteRuns: [suiteRunOf("whole")], unreadableLines: [2] });
  }
  appendSuiteRun(reports, suiteRunOf("next"));
  assert.deepEqual(readSuiteHistory(reports), { suiteRuns: ["whole", "next"].map(suiteRunOf), unreadableLines: [2] });
});

test("a line that lost only its newline is still read", (t) => {
  const reports = makeReports(t);
  appendSuiteRun(reports, suiteRunOf("one"));
  truncateSync(join(reports, SUITE_HISTORY_FILE), readFileSync(join(reports, SUITE_HISTORY_FILE)).length - 1);
  appendSuiteRun(reports, suiteRunOf("two"));
  assert.deepEqual(readSuiteHistory(reports), { suiteRuns: ["one", "two"].map(suiteRunOf), unreadableLines: [] });
});

test("a line in a newer format is skipped and preserved", (t) => {
  const reports = makeReports(t);
  appendSuiteRun(reports, suiteRunOf("one"));
  appendFileSync(join(reports, SUITE_HISTORY_FILE), `${JSON.stringify({ format: 2, runs: [] })}\n`);
  appendSuiteRun(reports, suiteRunOf("two"));
  assert.deepEqual(readSuiteHistory(reports), { suiteRuns: ["one", "two"].map(suiteRunOf), unreadableLines: [2] });
});

function reportsWith(t: TestContext, content: string): readonly [reports: string, file: string] {
  const reports = makeReports(t);
  mkdirSync(reports);
  writeFileSync(join(reports, SUITE_HISTORY_FILE), content);
  return [reports, join(reports, SUITE_HISTORY_FILE)];
}

const lineOf = (id: string): string => JSON.stringify(suiteRunOf(id));

test("lines are numbered from the start, whatever their length and their ending", (t) => {
  const long = { ...suiteRunOf("long"), headline: "µ".repeat(1_500_000) };
  const lines = [
    `\ufeff${lineOf("marked")}`,
    `${lineOf("one")}\r`,
    " \r",
    JSON.stringify(long),
    "{",
    "",
    lineOf("two"),
  ];
  const [reports] = reportsWith(t, lines.join("\n"));
  const suiteRuns = [suiteRunOf("one"), long, suiteRunOf("two")];
  assert.deepEqual(readSuiteHistory(reports), { suiteRuns, unreadableLines: [1, 5] });
});

test("an incremental reader agrees with a new one after every change, and parses no appended file twice", (t) => {
  const [reports, file] = reportsWith(t, `${lineOf("one")}\n`);
  const read = incrementalReader();
  const [first] = read(reports).suiteRuns;
  const two = lineOf("two");
  for (const appended of ["", `${two}\n`, "{\n\n", two, "", "\n", "{", `\n${two}\n`]) {
    appendFileSync(file, appended);
    assert.deepEqual(read(reports), readSuiteHistory(reports));
    assert.equal(read(reports).suiteRuns[0], first);
  }
  const changes = [
    () => appendFileSync(file, two.slice(0, 50)),
    () => appendFileSync(file, `${two.slice(50)}\n`),
    () => writeFileSync(file, `${lineOf("new")}\n`.repeat(9)),
    () => truncateSync(file, two.length + 1),
    () => rmSync(file),
  ];
  for (const change of changes) {
    change();
    assert.deepEqual(read(reports), readSuiteHistory(reports));
  }
});

test("the lines before the last million are ignored, and a warning says so", (t) => {
  const [reports] = reportsWith(t, `${lineOf("old")}\n{\n${"\n".repeat(999_997)}{\n${lineOf("new")}\n`);
  const history = readSuiteHistory(reports);
  assert.deepEqual(history, { suiteRuns: [suiteRunOf("new")], unreadableLines: [1_000_000], ignoredLines: 2 });
  assert.match(omissionTexts(history).join("\n"), /: 1000000\.\nIgnored history.jsonl up to line 2, because /);
});

test("a history that is too long for a string is still recognized, appended to and read", (t) => {
  const [reports, file] = reportsWith(t, `${lineOf("old")}\n`);
  // The added bytes are a hole, which takes no disk space.
  truncateSync(file, 2 ** 29 + 1000);
  refuseForeignFiles(reports);
  appendSuiteRun(reports, suiteRunOf("new"));
  assert.deepEqual(readSuiteHistory(reports), { suiteRuns: [suiteRunOf("new")], unreadableLines: [], ignoredLines: 2 });
});

test("the dashboard shows only the last 50 MiB of suite runs, also of those appended since the first read", (t) => {
  // Spaces make a line long, but not the page.
  const padded = (id: string): string => `${lineOf(id).padEnd(17 * 2 ** 20)}\n`;
  const [reports, file] = reportsWith(t, `${lineOf("short")}\n${padded("one")}${padded("two")}`);
  const read = incrementalReader();
  assert.equal(read(reports).abridgedRuns, undefined);
  appendFileSync(file, padded("three"));
  assert.deepEqual([read(reports).abridgedRuns, readSuiteHistory(reports).abridgedRuns], [2, 2]);
  const page = readFileSync(writeDashboard(reports, read), "utf8");
  assert.match(page, /2 older suite runs are not shown, because the page has room for only the last 2;/);
});
