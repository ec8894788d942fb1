/** Arranges the suite history as one table per suite, and finds failure streaks. */
import { Successions } from "../../metrics/trends/successions.ts";
import { isSameSource } from "../../model/build.ts";
import type { Evidence } from "../../model/outcome.ts";
import { runSubject, type SuiteEntry, type SuiteRun, testedBuild } from "../../model/suite-run.ts";
import { qualifiedSummary } from "../text/caveats.ts";
import { dayOf } from "../text/dates.ts";

/** A suite's runs as columns, newest first, with a row for each plan and target. */
export interface SuiteTable {
  readonly suite: string;
  readonly suiteRuns: readonly [SuiteRun, ...SuiteRun[]];
  readonly rows: readonly RunRow[];
}

export interface RunRow {
  /** The latest name of the row's plan and its latest target, such as "steady on etcd@3.7.3". */
  readonly label: string;
  /** One entry per suite run; null if it did not include this plan and target. */
  readonly runs: readonly (SuiteEntry | null)[];
}

/** The latest consecutive failures of one plan on one target. Columns count back from the newest suite run. */
interface Streak {
  /** Number of failures since the last pass. */
  readonly failures: number;
  readonly firstFailed: number;
  /** The column of the last pass; null if the history has none. */
  readonly lastPassed: number | null;
}

/**
 * Builds one table per suite from `suiteRuns`, which must be oldest first. Rows follow the order of the newest suite
 * run; plans that are no longer run come last.
 */
export function suiteTables(suiteRuns: readonly SuiteRun[]): readonly SuiteTable[] {
  const suites = Map.groupBy(suiteRuns.toReversed(), ({ suite }) => suite) as Map<string, [SuiteRun, ...SuiteRun[]]>;
  return [...suites].map(([suite, same]) => ({ suite, suiteRuns: same, rows: rowsOf(same) }));
}

function rowsOf(suiteRuns: readonly SuiteRun[]): readonly RunRow[] {
  const rows = new Map<string, (SuiteEntry | null)[]>();
  const successions = new Successions(suiteRuns.toReversed());
  suiteRuns.forEach((suiteRun, column) => {
    for (const run of suiteRun.runs) {
      const subject = successions.subjectOf(suiteRun.suite, run);
      // A plan that ran twice in one suite run gets two rows.
      let label = subject;
      for (let i = 2; rows.get(label)?.[column] != null; i++) label = `${subject} (${i})`;
      const runs = rows.get(label) ?? new Array<SuiteEntry | null>(suiteRuns.length).fill(null);
      rows.set(label, runs);
      runs[column] = run;
    }
  });
  return [...rows].map(([label, runs]) => ({ label, runs }));
}

/** Why the suite failed on the metrics of an entry that itself passed: a regression or a threshold. Else null. */
export function failureAgainstHistory(run: SuiteEntry, { outcome }: SuiteRun): string | null {
  if ((run.outcome !== "passed" && run.outcome !== "known") || run.part === "search") return null;
  const reason = outcome?.reasons.find(({ entry }) => entry?.plan === run.plan && entry.target === run.target);
  return reason === undefined ? null : qualifiedSummary(reason);
}

/** The warning that an entry's metrics look worse, although that did not fail the suite. Else null. */
export function warningAgainstHistory(run: SuiteEntry, { outcome }: SuiteRun): string | null {
  if (run.outcome !== "passed" || run.part === "search") return null;
  const warning = outcome?.notes.find((note) => entriesOf(note).some((entry) => runSubject(entry) === runSubject(run)));
  return warning === undefined ? null : qualifiedSummary(warning);
}

/** The entries whose metrics a suite run's warning is about. */
export function entriesOf({ entry, suspected = [] }: Evidence): readonly Pick<SuiteEntry, "plan" | "target">[] {
  return entry === undefined ? suspected : [entry];
}

/**
 * A row's current failure streak, or null unless its latest conclusive run failed. Skipped and inconclusive runs are
 * ignored.
 */
function streakOf({ runs }: RunRow): Streak | null {
  let failures = 0;
  let firstFailed = 0;
  for (const [column, run] of runs.entries()) {
    if (run === null || run.outcome === "skipped" || run.outcome === "inconclusive") continue;
    if (run.outcome !== "failed") return failures === 0 ? null : { failures, firstFailed, lastPassed: column };
    failures++;
    firstFailed = column;
  }
  return failures === 0 ? null : { failures, firstFailed, lastPassed: null };
}

/** Since when a row has failed, and with which builds. Null unless it has a streak. */
export function streakText(row: RunRow, suiteRuns: readonly SuiteRun[]): string | null {
  const streak = streakOf(row);
  if (streak === null) return null;
  const { failures, firstFailed, lastPassed } = streak;
  const versionIn = (column: number): string =>
    testedBuild(row.runs[column] as SuiteEntry, suiteRuns[column] as SuiteRun) ?? "an unknown build";
  const first = dayOf(suiteRuns[firstFailed] as SuiteRun);
  // The gravest failure may be younger than the streak, such as a violation that follows a slowdown.
  const began = row.runs[0]?.onsets?.[0]?.bad.startedAt;
  const own = suiteRuns.findIndex(({ startedAt }) => startedAt === began);
  if (own >= 0 && own < firstFailed && row.runs[own]) {
    const since = own === 0 ? "New failure" : `Failed in this way since ${dayOf(suiteRuns[own] as SuiteRun)}`;
    return `${since}; first seen with ${versionIn(own)}; another failure began on ${first}.`;
  }
  const howLong = failures === 1 ? "New failure" : `Failed in ${failures} suite runs, since ${first}`;
  if (lastPassed === null) return `${howLong}; it has never passed.`;
  const [before, after] = [versionIn(lastPassed), versionIn(firstFailed)];
  const passedBuild = row.runs[lastPassed]?.build;
  const failedBuild = row.runs[firstFailed]?.build;
  const wasRebuilt = passedBuild !== undefined && failedBuild !== undefined && !isSameSource(passedBuild, failedBuild);
  const ofSameName = wasRebuilt ? `with another build of ${after}` : `with the same build, ${after}`;
  const builds = before === after ? ofSameName : `with ${before}; first failed with ${after}`;
  return `${howLong}; last passed ${dayOf(suiteRuns[lastPassed] as SuiteRun)} ${builds}.`;
}
