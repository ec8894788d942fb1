import { runSubject, type SuiteEntry, type SuiteRun } from "../../model/suite-run.ts";

/** A suite's nights, newest first, with a row for each plan on each target. */
export interface SuiteTable {
  readonly suite: string;
  readonly nights: readonly [SuiteRun, ...SuiteRun[]];
  readonly rows: readonly RunRow[];
}

export interface RunRow {
  /** "steady on etcd@3.7.3" */
  readonly label: string;
  /** One for each night; null where there was no such run. */
  readonly runs: readonly (SuiteEntry | null)[];
}

/** Since when a run fails, in nights counted back from the newest. */
export interface Streak {
  /** In how many nights it failed since it last passed. */
  readonly failures: number;
  readonly firstFailed: number;
  /** Null: it never did, as far as the history goes. */
  readonly lastPassed: number | null;
}

/** Rows in the order of the newest night, then those that are not run any more. `nights` are oldest first. */
export function suiteTables(nights: readonly SuiteRun[]): readonly SuiteTable[] {
  const suites = new Map<string, [SuiteRun, ...SuiteRun[]]>();
  for (const night of [...nights].reverse()) {
    const same = suites.get(night.suite);
    if (same === undefined) suites.set(night.suite, [night]);
    else same.push(night);
  }
  return [...suites].map(([suite, same]) => ({ suite, nights: same, rows: rowsOf(same) }));
}

function rowsOf(nights: readonly SuiteRun[]): readonly RunRow[] {
  const rows = new Map<string, (SuiteEntry | null)[]>();
  nights.forEach((night, column) => {
    for (const run of night.runs) {
      // A plan that ran twice has two rows.
      let label = runSubject(run);
      for (let i = 2; rows.get(label)?.[column] != null; i++) label = `${runSubject(run)} (${i})`;
      const runs = rows.get(label) ?? new Array<SuiteEntry | null>(nights.length).fill(null);
      rows.set(label, runs);
      runs[column] = run;
    }
  });
  return [...rows].map(([label, runs]) => ({ label, runs }));
}

/** Null where the newest run that said anything did not fail. What was skipped or inconclusive says nothing. */
export function streakOf({ runs }: RunRow): Streak | null {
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
