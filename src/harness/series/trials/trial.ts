import type { Plan } from "../../model/plan.ts";
import { DECIDING_RUNS_MAX, decide, type Rate } from "../../stats/binomial.ts";
import type { Failure } from "./failure.ts";

/** What one run of a plan showed. */
export interface Trial {
  readonly broken: readonly Failure[];
  /** Whether it ended with a verdict that all promises were kept. Neither: it says nothing. */
  readonly passed: boolean;
}

/** One run of a plan. */
export interface Catch extends Trial {
  readonly plan: Plan;
  /** Each fault whose effect was not proven, with what was seen instead. */
  readonly unproven: readonly string[];
  /** The checks that had nothing to judge. */
  readonly idle: readonly string[];
  /** What else somebody has to look at (`odditiesOf`); a run without a verdict is odd, too. */
  readonly odd: readonly string[];
  /** Where its files are, when anything is. */
  readonly folder: string;
}

/** Runs a plan once, with a fresh seed. Rejects when no run can begin at all. */
export type RunTrial = (plan: Plan) => Promise<Trial>;

/** So many runs in a row that say nothing end a series of them: more would say nothing either. */
export const SILENT_MAX = 5;
/** The same of a plan that was changed: what it lacks now may be just what runs need to say something. */
const SILENT_MAX_OF_CHANGED = 3;

/** Runs a plan until `enough` says so, or `silentMax` runs in a row say nothing. Runs that broke something else, or showed nothing, do not count. */
export async function countFailures(
  run: () => Promise<Trial>,
  failure: Failure,
  enough: (rate: Rate) => boolean,
  silentMax: number = SILENT_MAX,
): Promise<Rate> {
  let rate: Rate = { failed: 0, runs: 0 };
  for (let silent = 0; silent < silentMax && !enough(rate); ) {
    const { broken, passed } = await run();
    const fails = broken.includes(failure);
    silent = fails || passed ? 0 : silent + 1;
    if (silent === 0) rate = { failed: rate.failed + (fails ? 1 : 0), runs: rate.runs + 1 };
  }
  return rate;
}

/** Whether a changed plan fails in this way often enough to go on with, by as few runs as tell. */
export async function stillFails(
  run: () => Promise<Trial>,
  failure: Failure,
  runsMax: number = DECIDING_RUNS_MAX,
): Promise<{ readonly fails: boolean; readonly rate: Rate }> {
  const isDecided = (soFar: Rate): boolean => decide(soFar, runsMax) !== "open";
  const rate = await countFailures(run, failure, isDecided, SILENT_MAX_OF_CHANGED);
  return { fails: decide(rate, runsMax) === "fails", rate };
}
