/** Finds the run with which each lasting failure began. It is the one closest to the change that caused the failure. */
import { failureKey } from "../../model/failure.ts";
import { type Evidence, isFailure } from "../../model/outcome.ts";
import { runSubject, type SuiteEntry, type SuiteRun } from "../../model/suite-run.ts";
import type { Attempt } from "../attempt.ts";

/** A run that still has its folder. */
interface StoredRun {
  readonly attempt: Attempt;
  /** When its suite run started. */
  readonly startedAt: string;
}

/**
 * Those of `runs` that are the first to show a failure that still lasts. `runs` and `history` are of one suite, oldest
 * first. A failure ends when its entry passes, or when `patience` suite runs in a row have gone without it, because
 * the entry fails in another way or has left the suite. Only finished suite runs count, so that a search's lucky seed
 * ends nothing.
 */
export function firstRuns<Run extends StoredRun>(
  runs: readonly Run[],
  history: readonly SuiteRun[],
  patience: number,
): ReadonlySet<Run> {
  const first = new Map<string, Run>();
  for (const run of runs.filter(({ attempt }) => attempt.isPrevious !== true)) {
    const subject = runSubject(run.attempt);
    for (const symptom of symptomsOf(run.attempt)) {
      const key = JSON.stringify([subject, symptom]);
      if (first.has(key)) continue;
      const since = history
        .filter(({ startedAt }) => startedAt >= run.startedAt)
        .map((suiteRun) => suiteRun.runs.filter((entry) => runSubject(entry) === subject));
      if (lasts(symptom, since, patience)) first.set(key, run);
    }
  }
  return new Set(first.values());
}

/** `since` has the entries of each suite run. A search has one for each way in which its runs ended. */
function lasts(symptom: string, since: readonly (readonly SuiteEntry[])[], patience: number): boolean {
  const isUndecided = ({ outcome }: SuiteEntry): boolean => outcome === "inconclusive" || outcome === "skipped";
  const decided = since.filter((entries) => entries.length === 0 || !entries.every(isUndecided));
  if (decided.some((entries) => entries.length > 0 && entries.every(({ outcome }) => outcome !== "failed")))
    return false;
  const latest = decided.slice(-patience);
  return latest.length < patience || latest.flat().some((entry) => symptomsOf(entry).includes(symptom));
}

/** Identifies each failure. Shapes and variants are left out, because one bug can show in several kinds of request. */
function symptomsOf({ evidence = [] }: { readonly evidence?: readonly Evidence[] }): readonly string[] {
  return evidence
    .filter(({ kind }) => isFailure(kind))
    .flatMap(({ subject, failures = [] }) =>
      failures.length === 0
        ? subject
        : failures.map((one) =>
            failureKey(one.kind === "violation" ? { ...one, shape: undefined, variant: undefined } : one),
          ),
    );
}
