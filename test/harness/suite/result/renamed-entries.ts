/** Suite runs whose entries are renamed. */
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { readSuiteHistory } from "../../../../src/harness/stored/suite-history.ts";
import type { DecidedSuiteRun } from "../../../../src/harness/suite/result/outcome.ts";
import { type FakeSuiteRunner, fakeSuiteRunner, suiteOf } from "../fake-runner.ts";

export const GOOD = [5, 5.1, 4.9, 5];
export const SLOW = 25;

export function suiteText(entries: readonly string[], more = ""): string {
  const plans = entries.map((entry) => (entry.startsWith("{") ? entry : `{ name: ${entry}, plan: steady }`));
  return `name: own\nbudget: 1h\nmustFail: null\nregressions: fail\nmetrics: [put.steady.p99]\nplans: [${plans}]\n${more}`;
}

/** One suite run in which every entry has this p99. An entry is a name for the plan `steady`, or else YAML. */
export async function night(
  fake: FakeSuiteRunner,
  entries: readonly string[],
  ms: number,
  more = "",
): Promise<DecidedSuiteRun> {
  const history = () => readSuiteHistory(fake.reports).suiteRuns;
  const suite = await suiteOf(suiteText(entries, more), { targets: null, against: null, history });
  return await fake.run(suite, () => ({
    figures: [{ name: "put.steady.p99", value: ms * 1e6, unit: "ns", better: "lower" }],
  }));
}

/** A history in which the entries have had an unresolved regression since 2026-01-05. */
export async function regressed(t: TestContext, entries: readonly string[] = ["old"]): Promise<FakeSuiteRunner> {
  const fake = fakeSuiteRunner(t);
  for (const ms of [...GOOD, SLOW, SLOW]) await night(fake, entries, ms);
  assert.equal((await night(fake, entries, SLOW)).exitCode, 1);
  return fake;
}
export const accepting = (plan: string, since = "2026-01-05"): string =>
  `accepted: [{ plan: ${plan}, since: ${since} }]`;
