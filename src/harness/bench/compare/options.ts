/** The options of a comparison. */

import type { LaunchedTarget, Plan } from "../../model/plan.ts";
import type { Threshold } from "../../model/threshold.ts";
import type { Registry } from "../../registry.ts";
import type { SeriesContext } from "../../run/series/series.ts";
import type { ComparedPlan } from "./compared-plan.ts";
import type { Limit } from "./comparison.ts";

export interface CompareOptions extends SeriesContext, ComparedPlan {
  /** The baseline (A) and the build under test (B). */
  readonly a: NamedTarget;
  readonly b: NamedTarget;
  /** The plan of each build's safety run. */
  readonly safety: Plan;
  /** The user's name for B. */
  readonly label?: string | undefined;
  /** The duration of each run's measured phase. Default: computed by `measuredMs`. */
  readonly durationMs?: number | undefined;
  /** All limits, including the defaults (`withDefaultLimits`). */
  readonly limits: readonly Limit[];
  /** Thresholds on B's metrics. */
  readonly thresholds: readonly Threshold[];
  /** The total time limit; at least `BUDGET_MIN_MS`. */
  readonly budgetMs: number;
  readonly seed: number;
  /** The directory for the folders of the comparison and of the safety runs. */
  readonly reportsDir: string;
  /** The command line that repeats the comparison. */
  readonly command: string;
  readonly registry: Registry;
  readonly version: string;
}

/** A target, with the text that the user wrote for it. */
export interface NamedTarget {
  readonly text: string;
  readonly target: LaunchedTarget;
}
