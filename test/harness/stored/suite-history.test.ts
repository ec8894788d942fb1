/** The suite history file: appending, and recovery from torn or unknown lines. */
import assert from "node:assert/strict";
import { appendFileSync, mkdtempSync, readFileSync, rmSync, truncateSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { SuiteRun } from "../../../src/harness/model/suite-run.ts";
import { appendSuiteRun, readSuiteHistory, SUITE_HISTORY_FILE } from "../../../src/harness/stored/suite-history.ts";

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
  const folder = mkdtempSync(join(tmpdir(), "suite-history-"));
  t.after(() => rmSync(folder, { recursive: true }));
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
