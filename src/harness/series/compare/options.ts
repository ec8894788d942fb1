/** What a comparison is asked to do. */

import type { LaunchedTarget, Phase, Plan } from "../../model/plan.ts";
import type { Threshold } from "../../model/threshold.ts";
import type { Registry } from "../../registry.ts";
import type { SeriesContext } from "../series.ts";
import type { Limit } from "./comparison.ts";

export interface CompareOptions extends SeriesContext {
  /** The build that is known, and the one that is asked about: each as it was written, and what that means. */
  readonly a: AskedTarget;
  readonly b: AskedTarget;
  /** What both are put under, without its faults: `phase` of it (`comparedPhase`). */
  readonly plan: Plan;
  readonly phase: Phase;
  /** The plan of each build's safety run. */
  readonly safety: Plan;
  /** The user's name for B. */
  readonly label?: string | undefined;
  /** Of the measured phase of each run. Default: `measuredMs`. */
  readonly durationMs?: number | undefined;
  /** From `withDefaultLimits`. */
  readonly limits: readonly Limit[];
  /** For B. */
  readonly thresholds: readonly Threshold[];
  /** At least `BUDGET_MIN_MS`. */
  readonly budgetMs: number;
  readonly seed: number;
  /** Where the comparison's folder goes, and those of the safety runs. */
  readonly reportsDir: string;
  /** Repeats the comparison; repeats the safety run in `folder`. */
  readonly command: string;
  readonly runCommand: (folder: string, target: string) => string;
  readonly registry: Registry;
  readonly version: string;
}

export interface AskedTarget {
  readonly text: string;
  readonly target: LaunchedTarget;
}
