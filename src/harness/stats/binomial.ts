/** Statistics of failure rates: how many runs a conclusion needs. */

import { assert } from "../../base/assert.ts";

/** An observed failure rate: `failed` out of `runs`. */
export interface Rate {
  readonly failed: number;
  readonly runs: number;
}

/** The maximum number of clean runs to ask for. A failure that needs more is too rare to verify its fix. */
export const CLEAN_RUNS_MAX = 1000;

/**
 * How many clean runs show that a new build fails less often than the old one did, by a one-sided Fisher's exact test
 * at the significance level `error`. Returns null if that is more than `CLEAN_RUNS_MAX`.
 */
export function cleanRunsNeeded({ failed, runs }: Rate, error: number): number | null {
  assert(failed > 0 && failed <= runs && error > 0, "some runs failed", { failed, runs, error });
  // The p-value is the probability that all failures fall among the old build's runs by chance.
  let pValue = 1;
  for (let clean = 1; clean <= CLEAN_RUNS_MAX; clean++) {
    const all = runs + clean;
    pValue *= (all - failed) / all;
    if (pValue <= error) return clean;
  }
  return null;
}

/** The one-sided Fisher's exact test: how often chance alone gives `worse` at least its share of all failures. */
export function chanceOfSplit(worse: Rate, better: Rate): number {
  const failed = worse.failed + better.failed;
  let splits = 0;
  for (let own = worse.failed; own <= Math.min(failed, worse.runs); own++)
    splits += combinations(worse.runs, own) * combinations(better.runs, failed - own);
  return splits / combinations(worse.runs + better.runs, failed);
}

function combinations(all: number, chosen: number): number {
  let count = 1;
  for (let i = 1; i <= chosen; i++) count *= (all - chosen + i) / i;
  return count;
}

/** How many runs reproduce a failure of this rate at least once, with probability 1 - `error`. */
export function runsToReproduce({ failed, runs }: Rate, error: number): number {
  assert(failed > 0 && failed <= runs, "some runs failed", { failed, runs });
  return failed === runs ? 1 : Math.ceil(Math.log(error) / Math.log(1 - failed / runs));
}

/** The 95 % upper confidence bound on the failure rate after `clean` runs without a failure. */
export function failureRateBound(clean: number): number {
  return 1 - 0.05 ** (1 / clean);
}
