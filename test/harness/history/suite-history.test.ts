import assert from "node:assert/strict";
import { appendFileSync, mkdtempSync, readFileSync, rmSync, truncateSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { appendNight, NIGHTS_FILE, readNights } from "../../../src/harness/history/suite-history.ts";
import type { SuiteRun } from "../../../src/harness/model/suite-run.ts";

function nightOf(night: string): SuiteRun {
  return {
    format: 1,
    night,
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
  const folder = mkdtempSync(join(tmpdir(), "nights-"));
  t.after(() => rmSync(folder, { recursive: true }));
  return join(folder, "reports");
}

test("nights come back in their order, and a folder without any has none", (t) => {
  const reports = makeReports(t);
  assert.deepEqual(readNights(reports), { nights: [], unread: [] });
  const nights = ["one", "two", "three"].map(nightOf);
  for (const night of nights) appendNight(reports, night);
  assert.deepEqual(readNights(reports), { nights, unread: [] });
});

test("a last line torn at any byte loses nothing else, before and after the next night", (t) => {
  const reports = makeReports(t);
  const file = join(reports, NIGHTS_FILE);
  appendNight(reports, nightOf("whole"));
  const { length: whole } = readFileSync(file);
  appendNight(reports, nightOf("torn"));
  const { length: both } = readFileSync(file);
  for (let size = both - 2; size > whole; size--) {
    truncateSync(file, size);
    assert.deepEqual(readNights(reports), { nights: [nightOf("whole")], unread: [2] });
  }
  appendNight(reports, nightOf("next"));
  assert.deepEqual(readNights(reports), { nights: ["whole", "next"].map(nightOf), unread: [2] });
});

test("a line that only lost its end of line is whole", (t) => {
  const reports = makeReports(t);
  appendNight(reports, nightOf("one"));
  truncateSync(join(reports, NIGHTS_FILE), readFileSync(join(reports, NIGHTS_FILE)).length - 1);
  appendNight(reports, nightOf("two"));
  assert.deepEqual(readNights(reports), { nights: ["one", "two"].map(nightOf), unread: [] });
});

test("what a later version wrote is passed over, and stays", (t) => {
  const reports = makeReports(t);
  appendNight(reports, nightOf("one"));
  appendFileSync(join(reports, NIGHTS_FILE), `${JSON.stringify({ format: 2, runs: [] })}\n`);
  appendNight(reports, nightOf("two"));
  assert.deepEqual(readNights(reports), { nights: ["one", "two"].map(nightOf), unread: [2] });
});
