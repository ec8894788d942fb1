/** Runs a suite that tracks one metric for many nights, with a real page for each run. */
import { cpSync } from "node:fs";
import { join } from "node:path";
import { ABOUT_RUN } from "../../../../src/harness/model/outcome.ts";
import { writeDashboard } from "../../../../src/harness/report/dashboard/write.ts";
import { writeRunReport } from "../../../../src/harness/run/report.ts";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import type { DecidedSuiteRun } from "../../../../src/harness/suite/result/outcome.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { type FakeSuiteRunner, type ScriptedResult, suiteOf } from "../../suite/fake-runner.ts";

/** The p99 latency of puts in milliseconds, or a whole result. */
type Night = number | ScriptedResult;

export function measuring(ms: number): ScriptedResult {
  return { figures: [{ name: "put.steady.p99", value: ms * 1e6, unit: "ns", better: "lower" }] };
}

export function stalledAt(ms: number): ScriptedResult {
  const summary = `The host stalled, and the p99 was ${ms} ms`;
  const evidence = [{ ...ABOUT_RUN, kind: "inconclusive", cause: "host-stall", summary }] as const;
  return { ...measuring(ms), exitCode: 3, headline: summary, evidence };
}

export function quiet(count: number): number[] {
  return Array.from({ length: count }, (_, i) => 2 + (i % 3) / 100);
}

export function trackingSuite(more = ""): ReturnType<typeof suiteOf> {
  const plans = "plans: [{ plan: steady, metrics: [put.steady.p99] }]";
  return suiteOf(`name: own\nbudget: 10m\nmustFail: null\nregressions: fail\n${plans}\n${more}`);
}

/** `more` has further lines of the suite file. */
export async function runNights(
  fake: FakeSuiteRunner,
  nights: readonly Night[],
  more = "",
): Promise<DecidedSuiteRun[]> {
  const suite = await trackingSuite(more);
  const suiteRuns: DecidedSuiteRun[] = [];
  for (const night of nights)
    suiteRuns.push(await fake.run(suite, () => (typeof night === "number" ? measuring(night) : night)));
  return suiteRuns;
}

/** Gives these suite runs real pages in place of the runner's placeholders, and writes the dashboard again. */
export async function addPages({ reports }: FakeSuiteRunner, suiteRuns: readonly DecidedSuiteRun[]): Promise<void> {
  const run = temporaryFolder();
  cpSync("test/harness/report/released-run", run, { recursive: true });
  await writeRunReport(run);
  for (const { report } of suiteRuns.flatMap(({ runs }) => runs))
    if (report !== null) cpSync(run, join(reports, report, ".."), { recursive: true });
  writeDashboard(reports, readSuiteHistory);
}
