/** The run that report, pack and shrink take if they are given none. */
import assert from "node:assert/strict";
import { cpSync, symlinkSync, writeFileSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { type TestContext, test } from "node:test";
import { FINISHED_RUN, latestRun, type WantedRun } from "../../../src/commands/shared/latest-run.ts";
import { shrinkableRun } from "../../../src/commands/shrink.ts";
import { thisProcess } from "../../../src/harness/host/owner.ts";
import { markUnfinished, readUnfinished } from "../../../src/harness/stored/unfinished.ts";
import { planWith, verdictWith } from "../../harness/reproduce/thresholds.ts";
import { temporaryFolder } from "../../support/resources.ts";

const PASSED = "test/harness/stored/8f0eb037/whole";
const FAILED = "test/harness/stored/released-violation";
const KILLED = "test/harness/run/killed-run";

function reportsWith(t: TestContext, runs: Readonly<Record<string, string>>): string {
  const reports = temporaryFolder(t);
  for (const [name, fixture] of Object.entries(runs)) cpSync(fixture, join(reports, name), { recursive: true });
  return reports;
}

/** Also asserts that the choice is announced. */
function chosen(t: TestContext, reports: string, wanted: WantedRun = FINISHED_RUN): string {
  const { mock } = t.mock.method(console, "error", () => undefined);
  const folder = latestRun(wanted, false, reports);
  assert.deepEqual(mock.calls[0]?.arguments, [`using the latest ${wanted.noun}: ${folder}`]);
  mock.restore();
  return relative(reports, folder);
}

test("each command takes the latest run that it can work on", (t) => {
  const reports = reportsWith(t, {
    "20200101-000000-z": FAILED,
    "mine/20200102-000000-a": FAILED,
    "20200103-000000-a": PASSED,
  });
  assert.equal(chosen(t, reports), "20200103-000000-a");
  assert.equal(chosen(t, reports, shrinkableRun(undefined)), "mine/20200102-000000-a");
  assert.equal(chosen(t, reports, shrinkableRun("lease")), "mine/20200102-000000-a");
  assert.throws(() => latestRun(shrinkableRun("crash"), false, reports), /has no run with the failure "crash"; name/);
  assert.throws(() => latestRun(FINISHED_RUN, false, join(reports, "absent")), /absent\/ has no finished run/);
});

test("shrink takes a run that has only missed a threshold if --check names it, and otherwise only points to it", (t) => {
  const reports = reportsWith(t, { "20200101-000000-a": PASSED });
  const missed = verdictWith(planWith(["put.run.max < 1s"]), { "put.run.max": 2 });
  writeFileSync(join(reports, "20200101-000000-a/verdict.json"), JSON.stringify(missed));
  assert.equal(chosen(t, reports, shrinkableRun("put.run.max")), "20200101-000000-a");
  const unasked = shrinkableRun(undefined, (folder) => `shrink ${folder}`);
  assert.throws(
    () => latestRun(unasked, false, reports),
    /has no run with .*\n.* < 1s: to follow it, run shrink \S+-a$/,
  );
});

test("a killed run is taken, but no running one, trial of shrink, link, undated or postdated folder", (t) => {
  const reports = reportsWith(t, {
    "20200101-000000-killed": KILLED,
    "20200102-000000-running": KILLED,
    "20200101-000000-a-shrink-2/20200103-000000-a": FAILED,
    "99990101-000000-a": FAILED,
    received: FAILED,
  });
  symlinkSync(resolve(FAILED), join(reports, "20200104-000000-link"));
  const header = { ...readUnfinished(KILLED).header, harness: thisProcess() };
  markUnfinished(join(reports, "20200102-000000-running"), { header, events: [] });
  assert.equal(chosen(t, reports), "20200101-000000-killed");
});

test("--trust applies only to a named folder, and a damaged run is not passed over", (t) => {
  const reports = reportsWith(t, { "20200101-000000-a": FAILED, "20200102-000000-b": FAILED });
  assert.throws(() => latestRun(FINISHED_RUN, true, reports), /with --trust, name the run's folder; .*000000-b/);
  writeFileSync(join(reports, "20200102-000000-b/verdict.json"), "{");
  assert.throws(() => latestRun(shrinkableRun(undefined), false, reports), /000000-b\/verdict\.json/);
});
