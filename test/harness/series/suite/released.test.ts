/** A stored history keeps opening. Its first line is of release 2d1094b; the second has shard, build and outcome. */
import assert from "node:assert/strict";
import { cpSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { readSuiteHistory } from "../../../../src/harness/history/suite-history.ts";
import type { SuiteRun } from "../../../../src/harness/model/suite-run.ts";
import { writeIndex } from "../../../../src/harness/report/dashboard/write.ts";
import { historyEvidence } from "../../../../src/harness/series/suite/against-history.ts";
import { mergeNights } from "../../../../src/harness/series/suite/merge.ts";
import { nights } from "./puppet.ts";

const FOLDER = "test/harness/series/suite/released";
const [old, newer] = readSuiteHistory(FOLDER).suiteRuns as [SuiteRun, SuiteRun];

test("the dashboard shows every line", (t) => {
  const { reports } = nights(t);
  cpSync(FOLDER, reports, { recursive: true });
  assert.equal(readFileSync(writeIndex(reports), "utf8").split('<li><span class="badge valid">PASS').length - 1, 2);
});

test("old values are a baseline, also under a metric's older name", () => {
  assert.ok(newer.gate !== undefined);
  const [first] = historyEvidence(newer, newer.gate, [old]);
  assert.match(first?.summary ?? "", /put\.steady\.throughput > baseline - 30%: met with 104\/s \(baseline 93\.8\/s/);
});

test("a line without a shard record can be merged, but not to a pass; its failures count", () => {
  const exitCodeOf = (night: SuiteRun): number =>
    mergeNights([{ folder: "dir", night, unfinished: null }], {
      name: "merged",
      now: new Date(night.startedAt),
      maxAgeMs: 1000,
      history: [old],
    }).exitCode;
  assert.equal(exitCodeOf(old), 3);
  const runs = old.runs.map((run) => (run.outcome === "known" ? { ...run, outcome: "failed" as const } : run));
  assert.equal(exitCodeOf({ ...old, runs }), 2);
  assert.equal(exitCodeOf(newer), 0);
});
