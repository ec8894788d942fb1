/** A trial is one run of a plan, reduced to how it failed. This file estimates failure rates from repeated trials. */
import type { Status } from "../../model/outcome.ts";
import type { Plan } from "../../model/plan.ts";
import { DECIDING_RUNS_MAX, decide, type Rate } from "../../stats/binomial.ts";
import { type Anomaly, type Failure, includesFailure } from "./failure.ts";

/** The result of one run. One that neither passed nor has a violation or a crash says nothing about a failure rate. */
export interface Trial {
  readonly status: Status;
  readonly failures: readonly Failure[];
}

/** A trial with the details that `hunt` reports. */
export interface TrialRecord extends Trial {
  readonly plan: Plan;
  /** One line for each fault whose effect could not be verified, with what was observed instead. */
  readonly unproven: readonly string[];
  /** The checks that had nothing to check. */
  readonly idle: readonly string[];
  readonly anomalies: readonly Anomaly[];
  /** The run's folder, or "" if it ended without one. It is deleted if the run has no failure or anomaly. */
  readonly folder: string;
}

/** Runs a plan once with a new seed. Rejects if no run can start at all. */
export type RunTrial = (plan: Plan) => Promise<Trial>;

/** This many inconclusive runs in a row end a measurement, because more would probably be inconclusive too. */
export const INCONCLUSIVE_MAX = 5;
/**
 * Like `INCONCLUSIVE_MAX`, for a shrink candidate. It is lower, because the candidate may lack what a conclusive run
 * needs.
 */
const CANDIDATE_INCONCLUSIVE_MAX = 3;

/**
 * Runs a plan until `enough` is true, or until `inconclusiveMax` runs in a row are inconclusive. Runs that are
 * inconclusive or show only another failure are not counted.
 */
export async function countFailures(
  run: () => Promise<Trial>,
  failure: Failure,
  enough: (rate: Rate) => boolean,
  inconclusiveMax: number = INCONCLUSIVE_MAX,
): Promise<Rate> {
  let rate: Rate = { failed: 0, runs: 0 };
  for (let inconclusive = 0; inconclusive < inconclusiveMax && !enough(rate); ) {
    const { status, failures } = await run();
    const fails = includesFailure(failures, failure);
    inconclusive = fails || status === "PASS" ? 0 : inconclusive + 1;
    if (inconclusive === 0) rate = { failed: rate.failed + (fails ? 1 : 0), runs: rate.runs + 1 };
  }
  return rate;
}

/** Decides with as few runs as possible whether a shrink candidate still shows the failure often enough. */
export async function stillFails(
  run: () => Promise<Trial>,
  failure: Failure,
  runsMax: number = DECIDING_RUNS_MAX,
): Promise<{ readonly fails: boolean; readonly rate: Rate }> {
  const isDecided = (soFar: Rate): boolean => decide(soFar, runsMax) !== "INCONCLUSIVE";
  const rate = await countFailures(run, failure, isDecided, CANDIDATE_INCONCLUSIVE_MAX);
  return { fails: decide(rate, runsMax) === "FAIL", rate };
}
