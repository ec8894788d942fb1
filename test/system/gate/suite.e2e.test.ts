/**
 * `suite`, `merge` and `run` where the verdict rests on timeouts, budgets or rates, which a busy host would excuse or
 * change. Each bad build ends non-zero, with the cause in the first line.
 */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { cpuLimitText } from "../../../src/harness/model/cores.ts";
import type { SuiteRun } from "../../../src/harness/model/suite-run.ts";
import { metricPhrase } from "../../../src/harness/report/text/metric-change.ts";
import { readSamples, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { readSuiteHistory, SUITE_HISTORY_FILE } from "../../../src/harness/stored/suite-history.ts";
import { PUTS, startWithOutputs } from "../../commands/run/with-outputs.ts";
import { fakeQuotaOption } from "../../support/fake-quota.ts";
import { Faultline, faultline, Workspace } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { ANY, assertShows, lineOf, reasonsOf } from "../../support/shown.ts";

const root = temporaryFolder();

/**
 * A suite that searches for failures. A search starts a run only if 15 s of the budget are left, and then continues
 * until the budget is spent.
 */
const SEARCH = "budget: 20s\nsearch: [plan.yaml]\n";
const ONCE = "budget: 10m\nplans: [plan.yaml]\n";
const DAY_MS = 86_400_000;

/** The pause loses most of the throughput at any speed of the machine, and keeps the member from using up a quota. */
const PAUSED = `
name: paused
members: 1
clients: { deadline: 500ms }
phases: [{ name: steady, open: { ratePerSecond: 20 }, duration: 3s, mix: { put: 1 } }]
faults: [{ pause: { member: n1 }, phase: steady }]
thresholds: [request.run.throughput > 18/s]
`;

interface SuiteFiles {
  readonly plan: string;
  readonly reports: string;
  /** The arguments that run the suite. */
  readonly suite: readonly string[];
}

function writeSuite(
  target: string,
  suite: string,
  { duration = "1s", deadline = "30s", watchers = 1 } = {},
): SuiteFiles {
  const folder = mkdtempSync(join(root, "suite-"));
  const plan = `name: tiny
members: 1
clients: { deadline: ${deadline}, watchersPerMember: ${watchers} }
phases: [{ name: steady, open: { ratePerSecond: 100 }, duration: ${duration}, mix: { put: 1 } }]
checks: [watch]
`;
  writeFileSync(join(folder, "plan.yaml"), plan);
  writeFileSync(join(folder, "suite.yaml"), `name: gate\nmustFail: null\ntargets: ["${target}"]\n${suite}`);
  const reports = join(folder, "reports");
  return { plan: join(folder, "plan.yaml"), reports, suite: ["suite", join(folder, "suite.yaml"), "--out", reports] };
}

/** Runs `suite` or `merge`, and asserts its exit code and why it did not pass. Returns that reason. */
async function assertEnds(args: readonly string[], exitCode: number, reason?: string) {
  const { code, stdout, stderr } = await faultline(...args, "--json");
  assert.equal(code, exitCode, stdout + stderr);
  const { outcome, headline } = JSON.parse(stdout);
  assert.equal(reasonsOf(outcome)[0], reason, stdout);
  return { ...outcome.reasons[0], headline, stderr };
}

function writeHistory(reports: string, suiteRuns: readonly SuiteRun[]): void {
  writeFileSync(
    join(reports, SUITE_HISTORY_FILE),
    suiteRuns.map((suiteRun) => `${JSON.stringify(suiteRun)}\n`).join(""),
  );
}

function daysEarlier(suiteRun: SuiteRun, days: number): SuiteRun {
  const moved = new Date(Date.parse(suiteRun.startedAt) - days * DAY_MS).toISOString();
  return { ...suiteRun, startedAt: moved, endedAt: moved };
}

// Each test mostly waits, for a budget or for a server that hangs, so four can run at once.
describe("on a quiet host", { concurrency: 4 }, () => {
  // This load has the host to itself. The other tests begin while the run waits for its recovery probe.
  const hanging = new Workspace(PUTS);
  let hangingRun: ReturnType<typeof startWithOutputs>;
  before(async () => {
    hangingRun = startWithOutputs(hanging, "mutant:hanging-puts");
    await hangingRun.command.waitForStderr(lineOf({ kind: "converged", converged: true, revisions: { n1: ANY } }));
  });
  after(() => hangingRun.command.ended.then(() => hanging.remove()));

  test("a store that lets 95 % of puts time out meets no latency threshold", async () => {
    const { code, stdout, folder } = await hangingRun.result();
    assert.equal(code, 1, stdout);
    const {
      headline,
      outcome,
      thresholds: [threshold],
    } = readVerdict(folder);
    assert.equal(reasonsOf(outcome)[0], "liveness");

    assert.match(headline, /9\d(\.\d)? %.*\bput\b.*deadline/);
    assertShows(/^VERDICT FAIL .*/m.exec(stdout)[0], headline);
    // One stall of the host can cover this short load, and leave no median outside it. A median of null is a timeout.
    const puts = readSamples(folder).stretches?.[0]?.classes.find((summary) => summary.class === "put");
    const outsideStalls = puts?.latency.outsideStalls;
    if (outsideStalls === undefined || outsideStalls.latenciesNs["p50"] === null) {
      assert.equal(threshold.verdict, "missed", stdout);
      assert.match(stdout, /^ {2}FAIL .*put\.steady\.p50 < 1s/m);
    } else {
      assert.deepEqual([threshold?.verdict, threshold?.onlyInStalls], ["inconclusive", true], stdout);
    }
  });

  test("a store that hangs fails the suite, and is not run again", async () => {
    const { suite, reports } = writeSuite("mutant:hang", ONCE, { duration: "4s", deadline: "1s" });
    assertShows((await assertEnds(suite, 1, "liveness")).headline, "plan.yaml", "mutant:hang");
    assert.equal(readSuiteHistory(reports).suiteRuns[0]?.runs[0]?.times, undefined);
  });

  nightlyTest("a threshold that only a search has is evaluated", async () => {
    const { suite } = writeSuite("ts", `${SEARCH}thresholds: [put.steady.errors < 0%]\n`);
    assertShows((await assertEnds([...suite, "--budget", "30s"], 1, "threshold")).headline, "put.steady.errors < 0%");
  });

  nightlyTest("a search whose runs are inconclusive is inconclusive", async () => {
    const { suite } = writeSuite("ts", `${SEARCH}thresholds: [put.steady.p99.9 < 30s]\n`);
    assertShows((await assertEnds(suite, 3, "too-few-samples")).headline, "put.steady.p99.9");
  });

  test("a merge of one shard alone, or of last week's results, is inconclusive", async () => {
    const { suite, reports } = writeSuite("ts", SEARCH);
    await assertEnds([...suite, "--shard", "2/3"], 0);
    const merge = ["merge", reports, "--out", `${reports}-merged`];
    assertShows((await assertEnds(merge, 3, "no-result")).headline, "1/3");
    const [suiteRun] = readSuiteHistory(reports).suiteRuns as [SuiteRun];
    const stale = daysEarlier(suiteRun, 7);
    writeHistory(reports, [{ ...stale, shard: { index: 1, of: 1 } }]);
    assertShows((await assertEnds(merge, 3, "not-comparable")).headline, "1/1", stale.endedAt, "--max-age");
  });

  nightlyTest("an unrelated known watch bug does not excuse dropped events", async () => {
    const known = "known: [{ target: mutant:watch-loss, plan: plan.yaml, check: watch, issue: 15220 }]\n";
    const { suite } = writeSuite("mutant:watch-loss", ONCE + known);
    const { failures, headline } = await assertEnds(suite, 2, "violation");
    assert.ok(failures.some(({ check, rule }) => check === "watch" && rule === "Reliable"));
    assertShows(headline, "watch: Reliable");
  });

  nightlyTest("a known failure does not excuse a missed threshold", async () => {
    const known = "known: [{ target: mutant:watch-loss, plan: plan.yaml, check: watch, rule: Reliable }]\n";
    const { suite } = writeSuite("mutant:watch-loss", `${ONCE}${known}thresholds: [put.steady.errors < 0%]\n`);
    assert.match((await assertEnds(suite, 1, "threshold")).headline, /put\.steady\.errors < 0%\D+3\D+3\b/);
  });

  test("a metric that is five times worse fails each suite run from the third on", async () => {
    const { suite, reports } = writeSuite("mutant:slower", `${ONCE}metrics: [request.steady.cpu]\nregressions: fail\n`);
    await assertEnds([...suite, "--label", "slow"], 0);
    // Build a history from this one measured run: a week of suite runs with a fifth of its CPU time per request, then
    // two as slow as it.
    const [measured] = readSuiteHistory(reports).suiteRuns as [SuiteRun];
    const slow = { ...measured, machine: { ...measured.machine, probes: [] } };
    const runs = slow.runs.map((run) => ({
      ...run,
      figures: run.figures.map((metric) => ({ ...metric, value: metric.value / 5 })),
    }));
    const week = [8, 7, 6, 5, 4, 3, 2].map((days) => daysEarlier({ ...slow, runs, label: "fast" }, days));
    writeHistory(reports, [...week, daysEarlier(slow, 1), slow]);
    const markdown = join(reports, "summary.md");
    const third = await assertEnds([...suite, "--github", "--markdown", markdown], 1, "regression");
    assertShows(/^::error .*/m.exec(third.stderr)[0], metricPhrase("request.steady.cpu"));
    assertShows(/^### ❌ FAIL: .*/.exec(readFileSync(markdown, "utf8"))[0], metricPhrase("request.steady.cpu"));
    for (const { headline } of [third, await assertEnds(suite, 1, "regression")]) {
      assertShows(headline, metricPhrase("request.steady.cpu"));
      assert.match(headline, /\[fast\].*\[slow\]/);
    }
  });

  test("a throughput that is missed while a CPU quota throttles the run is inconclusive, and names the quota", async (t) => {
    const workspace = new Workspace(PAUSED);
    t.after(() => workspace.remove());
    const args = ["run", workspace.plan, "--seed", "1", "--out", workspace.reports];
    const { code, stdout } = await new Faultline(args, [fakeQuotaOption(1)]).ended;
    assert.equal(code, 3, stdout);
    assertShows(stdout, cpuLimitText({ cores: 1 }));
    const [threshold] = readVerdict(workspace.runs()[0] as string).thresholds ?? [];
    assert.deepEqual([threshold?.verdict, threshold?.cpuLimit], ["inconclusive", 1], stdout);
  });

  test("Ctrl-C just before a run's first phase is an interruption, not a failure of the cluster", async () => {
    // Many watchers widen the window between the election and the first phase.
    const { plan, reports } = writeSuite("ts", ONCE, { watchers: 60 });
    const run = new Faultline(["run", plan, "--out", reports]);
    await run.waitForStderr(lineOf({ kind: "leader", member: "n1", term: ANY }));
    run.process.kill("SIGINT");
    const { code, stderr } = await run.ended;
    assert.equal(code, 130, stderr);
  });
});
