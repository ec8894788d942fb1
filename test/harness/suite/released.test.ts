/**
 * A stored history stays readable. Its first line is from release 2d1094b; the second adds shard, build and outcome.
 */
import assert from "node:assert/strict";
import { cpSync, readFileSync } from "node:fs";
import { test } from "node:test";
import type { SuiteRun } from "../../../src/harness/model/suite-run.ts";
import { writeDashboard } from "../../../src/harness/report/dashboard/write.ts";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";
import { historyEvidence } from "../../../src/harness/suite/result/against-history.ts";
import { mergeShards } from "../../../src/harness/suite/result/merge.ts";
import { fakeSuiteRunner } from "./fake-runner.ts";

const FOLDER = "test/harness/suite/released";
const [old, newer] = readSuiteHistory(FOLDER).suiteRuns as [SuiteRun, SuiteRun];

test("the dashboard shows every stored suite run", (t) => {
  const { reports } = fakeSuiteRunner(t);
  cpSync(FOLDER, reports, { recursive: true });
  assert.equal(
    readFileSync(writeDashboard(reports, readSuiteHistory), "utf8").split('<li><span class="badge valid">PASS').length -
      1,
    2,
  );
});

test("old values are a baseline, also under a metric's older name", () => {
  assert.ok(newer.gate !== undefined);
  const [first] = historyEvidence(newer, newer.gate, [old]);
  assert.match(first?.summary ?? "", /put\.steady\.throughput > baseline - 30%: met with 104\/s \(baseline 93\.8\/s/);
});

test("a suite run without a shard record can be merged but cannot pass, and its failures count", () => {
  const exitCodeOf = (suiteRun: SuiteRun): number =>
    mergeShards([{ folder: "dir", suiteRun, unfinished: null }], {
      name: "merged",
      now: new Date(suiteRun.startedAt),
      maxAgeMs: 1000,
      history: [old],
    }).exitCode;
  assert.equal(exitCodeOf(old), 3);
  const runs = old.runs.map((run) => (run.outcome === "known" ? { ...run, outcome: "failed" as const } : run));
  assert.equal(exitCodeOf({ ...old, runs }), 2);
  assert.equal(exitCodeOf(newer), 0);
});
