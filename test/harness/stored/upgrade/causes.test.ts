/** Files of earlier releases, which hold causes only as text, are read with the same typed causes as today's. */

import assert from "node:assert/strict";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { failureName } from "../../../../src/harness/model/failure.ts";
import { evidenceOf } from "../../../../src/harness/model/outcome.ts";
import type { SuiteRun } from "../../../../src/harness/model/suite-run.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { EMPTY_PLAN } from "../../../../src/harness/reproduce/hunt/generate/search-space.ts";
import { type ShrinkRequest, shrinkRun } from "../../../../src/harness/reproduce/shrink/shrink-run.ts";
import { recordedTrial, type TrialRunner } from "../../../../src/harness/reproduce/trials/runner.ts";
import { readEvents, readSamples, readVerdict } from "../../../../src/harness/stored/run-files.ts";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import { JOURNAL_FILE, readJournals } from "../../../../src/harness/suite/folder/journal.ts";
import { temporaryFolder } from "../../../support/resources.ts";

/** The verdict of release e8000bac on the recorded history of etcd issue 15247. */
const VIOLATION = "test/harness/stored/released-violation";
/** A run that passed, from before verdicts had an outcome. */
const PASSED = "test/harness/report/released-run";

function folderWith(t: TestContext, name: string, ...lines: readonly unknown[]): string {
  const folder = temporaryFolder(t);
  writeFileSync(join(folder, name), lines.map((line) => JSON.stringify(line)).join("\n"));
  return folder;
}

const stored = (folder: string, name: string) => JSON.parse(readFileSync(join(folder, name), "utf8"));
const sourcesIn = (folder: string) => evidenceOf(readVerdict(folder).outcome).map(({ source }) => source);

test("a released verdict gets the sources of its evidence, and the rule of its lease violation", () => {
  const check = (name: string) => ({ type: "check", name });
  assert.deepEqual(sourcesIn(VIOLATION), [check("lease"), { type: "run" }, check("linearizable")]);
  assert.deepEqual(sourcesIn(PASSED), [{ type: "run" }]);
  assert.deepEqual(recordedTrial(VIOLATION)?.failures.map(failureName), ["lease (Expiry)"]);
});

test("--check selects a recorded failure by its check or by its rule", async () => {
  // An interrupted series ends the command right after it has chosen the failure.
  const trials = { series: { isInterrupted: true }, options: { registry: BUILT_IN } } as TrialRunner;
  const plan = parsePlan(EMPTY_PLAN, "plan", () => 1, BUILT_IN);
  const choose = (wanted: string) => shrinkRun({ source: VIOLATION, plan, wanted } as ShrinkRequest, trials);
  assert.deepEqual([await choose("lease"), await choose("lease (Expiry)")], [null, null]);
  await assert.rejects(choose("lease (TTL)"), /has no failure "lease \(TTL\)"; it has lease \(Expiry\)$/);
});

test("a finding without a rule has the one that starts its text, if any", (t) => {
  const failing = (check: string, ...texts: readonly string[]) => ({
    check,
    verdict: "invalid",
    summary: "",
    findings: texts.map((text) => ({ text, operations: [], atNs: null })),
    findingsTotal: texts.length,
    tookMs: 1,
  });
  const checks = [
    failing("watch", "Ordered: watcher 1 on n1", "Unique: watcher 1 on n1", "Ordered: watcher 2 on n1"),
    failing("lease", "lease a1 was gone"),
    failing("linearizable", "client 7's put of k = v: no order allows that"),
  ];
  const folder = folderWith(t, "verdict.json", { ...stored(PASSED, "verdict.json"), exitCode: 2, checks });
  assert.deepEqual(recordedTrial(folder)?.failures.map(failureName), [
    "watch (Ordered)",
    "watch (Unique)",
    "lease",
    "linearizable",
  ]);
});

test("an unverified fault gets the cause that its reason names", (t) => {
  const causes = {
    "n2 does not serve 60 s after its restart": "restart-timeout",
    "it could not be injected: n4 could not be added within 60 s: unhealthy cluster": "membership-timeout",
    "it could not be injected: there is no leader": "not-injected",
    "the load ended before its trigger (after: kill)": "not-injected",
    "n2 keeps no file in its {data} directory, which is the only one that the fault affects": "no-data",
    "n4 could not be added: no member is running": "no-effect",
  };
  const events = Object.keys(causes).map((reason) => ({ atNs: 1, kind: "fault-unproven", fault: "f", reason }));
  assert.deepEqual(
    readEvents(folderWith(t, "events.jsonl", ...events)),
    Object.values(causes).map((cause, i) => ({ ...events[i], cause })),
  );
});

test("a warning about the load generator marks its phase as saturated", (t) => {
  const samples = stored(PASSED, "samples.json");
  samples.environment.warnings = [
    "the disk is slow",
    "a: b: the load generator was the bottleneck (98 % busy); the cluster may be faster than measured",
  ];
  const { environment } = readSamples(folderWith(t, "samples.json", samples));
  assert.deepEqual(environment.qualifiers, [
    { kind: "legacy", text: "the disk is slow" },
    { kind: "generator-saturated", phase: "a: b", busyPercent: 98 },
  ]);
});

test("a suite run that an earlier release began is resumed with the sources of its evidence", (t) => {
  const evidence = ["threshold put.steady.p99 < 1ms", "check watch", "liveness"].map((subject) => ({
    subject,
    kind: "inconclusive",
    summary: "",
  }));
  const [{ machine, startedAt, runs }] = readSuiteHistory("test/harness/suite/released").suiteRuns as [SuiteRun];
  const header = { format: 1, suite: "own", seed: 1, startedAt, asks: "", faultlineVersion: "0.1.0", machine };
  const attempt = { ...runs[0], part: "plans", tookMs: 1, folder: null, missed: [], evidence };
  const reports = folderWith(t, "history.jsonl");
  const begun = folderWith(t, JOURNAL_FILE, { type: "night", ...header }, { type: "run", ...attempt });
  cpSync(begun, join(reports, "20261201-020000-own"), { recursive: true });
  assert.deepEqual(
    readJournals(reports, "own")[0]?.attempts[0]?.evidence.map(({ source }) => source),
    [{ type: "threshold", name: "put.steady.p99 < 1ms" }, { type: "check", name: "watch" }, undefined],
  );
});

test("a released doubt gets the cause that its text tells, and otherwise one that nothing waives", (t) => {
  const causes = {
    "Inconclusive (own): The check itself failed: keys: nothing to check.": "check-threw",
    "Inconclusive (app-verify): The store failed, which may explain this. a: nothing to check.": "store-failed",
    "Inconclusive: the run was killed or did not finish": "harness-failed",
    "The host starved the run (short of CPU for 3.0 s), so liveness is inconclusive: n1 served no reads": "host-stall",
    "The load generator fell behind, so liveness is inconclusive: 9 requests never sent": "generator-behind",
    "Fault kill was not healed, so liveness is inconclusive: n1 served no reads": "unsettled",
    "Liveness is inconclusive: 5 of 6 put requests failed with no fault active, but fewer than 10": "unresponsive",
    "Inconclusive (watch): The check was planned but did not run.": "no-result",
    "Inconclusive: fault kill could not be verified": "fault-unverified",
    "Threshold inconclusive: put.steady.p99 < 1ms, measured: too few samples": "too-few-samples",
    "Inconclusive (lease): No lease was renewed: nothing to check.": "nothing-to-check",
    "Inconclusive (linearizable): 1 response could not be decided: the search found no order": "checker-budget",
    "Inconclusive (hashes): n1 did not report a hash.": "missing-data",
    "Inconclusive: check own: keys: nothing to check.": "harness-failed",
    "Inconclusive (own): A plugin's words.": "unrecorded",
  };
  const reasons = Object.keys(causes).map((summary) => ({ subject: "run", kind: "inconclusive", summary }));
  const outcome = { status: "INCONCLUSIVE", exitCode: 3, reasons, notes: [] };
  const verdict = readVerdict(folderWith(t, "verdict.json", { ...stored(PASSED, "verdict.json"), outcome }));
  const [released] = readSuiteHistory("test/harness/suite/released").suiteRuns as [SuiteRun];
  const line = { ...released, outcome, runs: [{ ...released.runs[0], evidence: reasons }] };
  const [suiteRun] = readSuiteHistory(folderWith(t, "history.jsonl", line)).suiteRuns;
  for (const evidence of [verdict.outcome.reasons, suiteRun?.outcome?.reasons, suiteRun?.runs[0]?.evidence])
    assert.deepEqual(
      evidence?.map(({ cause }) => cause),
      Object.values(causes),
    );
});
