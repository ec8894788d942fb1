/** What `faultline suite` says about unpaired series. Tonight's run is real, and its past is invented. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { SuiteRun } from "../../../src/harness/model/suite-run.ts";
import { metricPhrase } from "../../../src/harness/report/text/metric-change.ts";
import { readSuiteHistory, SUITE_HISTORY_FILE } from "../../../src/harness/stored/suite-history.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { assertShows, reasonsOf } from "../../support/shown.ts";

const PLAN = `
name: tiny
members: 1
phases: [{ name: steady, open: { ratePerSecond: 50, arrivals: even }, duration: 1s, mix: { put: 1 } }]
checks: [linearizable]
`;
const HEAD = "name: own\nbudget: 5m\nmustFail: null\nregressions: fail\nplans: [tiny.yaml]\n";
const DAY_MS = 86_400_000;
const OTHER_CPU = "another CPU";

function tracking(t: TestContext, metric: string): { suite: string; reports: string } {
  const place = new Workspace();
  t.after(() => place.remove());
  const suite = join(place.folder, "suite.yaml");
  writeFileSync(join(place.folder, "tiny.yaml"), PLAN);
  writeFileSync(suite, `${HEAD}metrics: [${metric}]\n`);
  return { suite, reports: place.reports };
}

/** Without probes, the real host's speed cannot excuse a regression. */
function onCpu(suiteRun: SuiteRun, cpu: string): SuiteRun {
  return { ...suiteRun, machine: { ...suiteRun.machine, cpu, probes: [] } };
}

/** A copy of `real` for each value, one day apart, on its own CPU and the other one in turn. */
function pastOf(real: SuiteRun, values: readonly number[]): readonly SuiteRun[] {
  const [run] = real.runs;
  return values.map((value, i) => ({
    ...onCpu(real, i % 2 === 0 ? real.machine.cpu : OTHER_CPU),
    night: `night-${i}`,
    startedAt: new Date(Date.parse(real.startedAt) - (values.length - i) * DAY_MS).toISOString(),
    runs: [{ ...run, figures: [{ ...run.figures[0], value }] }],
  }));
}

test("a regression that one kind of host has confirmed fails the next night on another", async (t) => {
  const { suite, reports } = tracking(t, "put.steady.throughput");
  const history = () => readSuiteHistory(reports).suiteRuns;
  const rewrite = (suiteRuns: readonly SuiteRun[]): void =>
    writeFileSync(join(reports, SUITE_HISTORY_FILE), suiteRuns.map((one) => `${JSON.stringify(one)}\n`).join(""));
  const night = async (...reasons: readonly string[]): Promise<string> => {
    const { code, stdout, stderr } = await faultline(
      "suite",
      suite,
      "--new",
      "--seed",
      "1",
      "--out",
      reports,
      "--json",
    );
    const { outcome } = JSON.parse(stdout);
    assert.deepEqual([code, reasonsOf(outcome)], [reasons.length, reasons], stderr + stdout);
    return JSON.stringify(outcome.reasons);
  };
  await night();
  const [real] = history();
  rewrite(pastOf(real, [...new Array(20).fill(500), 50, 50, 50]));
  assertShows(await night("regression"), metricPhrase("put.steady.throughput"));

  // This machine now plays the other host, which has too few slow values to confirm anything.
  rewrite(history().map((one) => onCpu(one, one.machine.cpu === OTHER_CPU ? real.machine.cpu : OTHER_CPU)));
  assert.match(await night("regression"), new RegExp(`${OTHER_CPU}.*\\b500\\b`));
  assert.doesNotMatch(readFileSync(join(reports, "index.html"), "utf8"), /<p class="no-regression">/);
});
