/** Tells apart the versions of an edited plan in a suite's history. Each version has a series of its own. */

import type { PlanFingerprint, SuiteEntry, SuiteRun } from "../../model/suite-run.ts";
import type { Successions } from "./successions.ts";

/** The fingerprint of the plan that each entry ran. Entries with the same `id` measured the same thing. */
export type PlanVersions = (run: SuiteEntry) => PlanFingerprint;

const UNRECORDED: PlanFingerprint = { id: "", keys: {} };

/**
 * `suiteRuns` must be oldest first. An entry of a release without fingerprints takes that of the next entry, so that an
 * upgrade continues the series, unless the upgrade itself revised the plan.
 */
export function planVersionsOf(
  suiteRuns: readonly Pick<SuiteRun, "suite" | "runs">[],
  successions: Successions,
): PlanVersions {
  const inferred = new Map<SuiteEntry, PlanFingerprint>();
  const next = new Map<string, PlanFingerprint>();
  for (const { suite, runs } of suiteRuns.toReversed())
    for (const run of runs) {
      const { fingerprint } = run;
      const key = `${suite} ${successions.subjectOf(suite, run)}`;
      if (fingerprint === undefined) inferred.set(run, next.get(key) ?? UNRECORDED);
      else next.set(key, fingerprint.isRevised === true ? UNRECORDED : fingerprint);
    }
  return (run) => run.fingerprint ?? inferred.get(run) ?? UNRECORDED;
}

/** The top-level keys in which two versions of a plan differ. Empty if either was not recorded. */
export function changedKeys(a: PlanFingerprint, b: PlanFingerprint): readonly string[] {
  if (a === UNRECORDED || b === UNRECORDED) return [];
  return Object.keys({ ...a.keys, ...b.keys }).filter((key) => a.keys[key] !== b.keys[key]);
}
