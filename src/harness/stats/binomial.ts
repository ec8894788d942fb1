import { assert } from "../../base/assert.ts";

/** So many of all runs failed. */
export interface Rate {
  readonly failed: number;
  readonly runs: number;
}

/** Beyond this nobody waits, and a rate that low says nothing about a fix. */
export const CLEAN_RUNS_MAX = 1000;

/**
 * How many runs of a new build, all without the failure, show that it fails less often than the old one did: Fisher's exact test, one
 * sided, may err in `error` of all cases. Null: more than `CLEAN_RUNS_MAX`.
 */
export function cleanRunsNeeded({ failed, runs }: Rate, error: number): number | null {
  assert(failed > 0 && failed <= runs && error > 0, "some runs failed", { failed, runs, error });
  // That all failures fall among the old runs: of all ways to choose who failed, those within the old ones.
  let chance = 1;
  for (let clean = 1; clean <= CLEAN_RUNS_MAX; clean++) {
    const all = runs + clean;
    chance *= (all - failed) / all;
    if (chance <= error) return clean;
  }
  return null;
}

/** How many runs show the failure at least once, but for `error` of all cases, if it comes at this rate. */
export function runsToSee({ failed, runs }: Rate, error: number): number {
  assert(failed > 0 && failed <= runs, "some runs failed", { failed, runs });
  return failed === runs ? 1 : Math.ceil(Math.log(error) / Math.log(1 - failed / runs));
}

/** The highest rate at which this many clean runs still come about in one case of twenty: what may hide behind them. */
export function mayStillHide(clean: number): number {
  return 1 - 0.05 ** (1 / clean);
}

/** What a series of runs has decided. */
export type Decision = "fails" | "passes" | "open";

/** Wald's sequential test between two rates that lie alike above and below a half: whoever is this far ahead has won. */
const AHEAD = 3;
/** Whoever is not ahead by then fails too seldom to go on with. */
export const DECIDING_RUNS_MAX = 15;

/** Whether a plan fails often enough to work with, from its runs so far, of which there may be `runsMax`. */
export function decide({ failed, runs }: Rate, runsMax: number = DECIDING_RUNS_MAX): Decision {
  const ahead = failed - (runs - failed);
  if (ahead >= AHEAD) return "fails";
  return ahead <= -AHEAD || runs >= runsMax ? "passes" : "open";
}
