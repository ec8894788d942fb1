/** A trial is one run of a plan, reduced to how it failed. */
import type { Status } from "../../model/outcome.ts";
import type { Plan } from "../../model/plan.ts";
import type { Anomaly, Failure } from "./failure.ts";

/** The result of one run. One that neither passed nor has a violation or a crash says nothing about a failure rate. */
export interface Trial {
  readonly status: Status;
  readonly failures: readonly Failure[];
  readonly anomalies: readonly Anomaly[];
}

/** A trial with the details that `hunt` reports. */
export interface TrialRecord extends Trial {
  readonly plan: Plan;
  /** One line for each fault whose effect could not be verified, with what was observed instead. */
  readonly unproven: readonly string[];
  /** The checks that had nothing to check. */
  readonly idle: readonly string[];
  /** The run's folder, or "" if it ended without one. It is deleted if the run has no failure or anomaly. */
  readonly folder: string;
}

/** This many inconclusive runs in a row end a measurement, because more would probably be inconclusive too. */
export const INCONCLUSIVE_MAX = 5;
