/** `faultline suite` with a previous build that is broken, does not start, or is the target itself. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { runSubject, type SuiteEntry } from "../../../src/harness/model/suite-run.ts";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";
import { sameBuildText } from "../../../src/harness/targets/same-build.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { assertShows, reasonsOf } from "../../support/shown.ts";

const timeout = 180_000;
const PLAN = `
name: small
members: 1
keys: { count: 4 }
phases: [{ name: steady, open: { ratePerSecond: 60 }, duration: 3s, mix: { put: 1, get-linearizable: 1 } }]
`;
const UPGRADE = { plan: "small.yaml", set: { faults: [{ upgrade: { to: "ts" }, at: "1s", duration: "1s" }] } };
const COSTS = { plan: "costs", set: { members: 1, costs: { keys: 100, cases: ["get"] } } };

/** Runs a suite on `builds`, in which SCRIPT stands for a Go etcd that exits at its start. */
async function runSuite(t: TestContext, entries: object, ...builds: string[]) {
  const place = new Workspace(PLAN);
  t.after(() => place.remove());
  const script = join(place.folder, "etcd");
  writeFileSync(script, '#!/bin/sh\n[ "$1" = --version ] && echo "etcd Version: 3.6.4"\n', { mode: 0o755 });
  const suite = join(place.folder, "suite.yaml");
  writeFileSync(suite, JSON.stringify({ name: "own", budget: "1h", mustFail: null, ...entries }));
  const [target, against] = builds.map((build) => build.replace("SCRIPT", script));
  const options = ["--target", target, "--against", against, "--seed", "1", "--out", place.reports];
  const { code, stdout, stderr } = await faultline("suite", suite, ...options);
  const [suiteRun] = readSuiteHistory(place.reports).suiteRuns;
  assert.ok(suiteRun !== undefined, stderr);
  const reasonOf = (run: SuiteEntry) => suiteRun.outcome.reasons.find(({ subject }) => subject === runSubject(run));
  const runs = suiteRun.runs.map((run) => ({ ...run, reason: reasonOf(run) }));
  return { code, output: stderr + stdout, runs, outcome: suiteRun.outcome };
}

test("a bug of the previous build is no failure of the target", { timeout }, async (t) => {
  const compare = [{ plan: "small.yaml", set: { members: 3 } }];
  const { code, output, runs, outcome } = await runSuite(t, { compare }, "ts", "mutant:read-locally");
  assert.equal(code, 3, output);
  assert.deepEqual([runs[0].outcome, runs[0].comparison], ["inconclusive", undefined]);
  assert.deepEqual(new Set(reasonsOf(outcome)), new Set(["previous-failed"]), output);
  assertShows(runs[0].headline, "mutant:read-locally");
});

test("each kind of entry names a previous build that does not start", { timeout }, async (t) => {
  const { code, output, runs } = await runSuite(t, { compare: ["small.yaml", COSTS] }, "ts", "etcd=SCRIPT");
  const upgrade = await runSuite(t, { upgrades: [UPGRADE] }, "etcd=SCRIPT", "etcd=SCRIPT");
  assert.deepEqual([code, upgrade.code], [69, 69], output + upgrade.output);
  assert.equal(runs.length, 2);
  for (const { headline, reason } of [...runs, ...upgrade.runs]) {
    assert.deepEqual([reason.kind, reason.isOfPreviousBuild], ["environment", true]);
    assert.match(headline, /etcd=\S+ n1 /);
  }
});

test("a target that is missing or does not start is not taken for the previous build", { timeout }, async (t) => {
  const { runs } = await runSuite(t, { compare: [COSTS] }, "etcd=SCRIPT", "ts");
  const upgrade = await runSuite(t, { upgrades: [UPGRADE] }, "etcd=SCRIPT-absent", "etcd=SCRIPT");
  for (const { reason } of [runs[0], upgrade.runs[0]])
    assert.deepEqual([reason.kind, reason.isOfPreviousBuild], ["environment", undefined]);
  assert.match(runs[0].headline, /^n1 /);
  assert.match(upgrade.runs[0].headline, /^\S+-absent /);
});

test("a failure is the previous build's until the upgrade begins, and counts from then on", { timeout }, async (t) => {
  const failOnLog = ["^."];
  const upgrades = [
    { ...UPGRADE, name: "begun", set: { ...UPGRADE.set, failOnLog } },
    { ...UPGRADE, name: "prevented", set: { faults: [{ ...UPGRADE.set.faults[0], after: "snapshot" }], failOnLog } },
  ];
  const { code, output, runs } = await runSuite(t, { upgrades }, "ts", "ts");
  assert.equal(code, 1, output);
  const [begun, prevented] = runs;
  assert.deepEqual([begun.outcome, prevented.outcome], ["failed", "inconclusive"]);
  assert.equal(prevented.reason.cause, "previous-failed");
  assertShows(output, sameBuildText("ts", "ts"));
});
