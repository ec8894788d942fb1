/** Reads the two run folders of a pair report. */
import { readEvents, readPlan, readSamples, readVerdict } from "../../history/run-files.ts";
import type { RunEvent } from "../../model/events.ts";
import type { Plan } from "../../model/plan.ts";
import type { Samples } from "../../model/samples.ts";
import type { Verdict } from "../../model/verdict.ts";

/** One of the two runs being compared. */
export interface PairedRun {
  /** The run's label in every table and chart. */
  readonly letter: "A" | "B";
  readonly plan: Plan;
  readonly events: readonly RunEvent[];
  readonly samples: Samples;
  readonly verdict: Verdict;
}

export type Pair = readonly [PairedRun, PairedRun];

export function readPaired(letter: PairedRun["letter"], folder: string): PairedRun {
  return {
    letter,
    plan: readPlan(folder),
    events: readEvents(folder),
    samples: readSamples(folder),
    verdict: readVerdict(folder),
  };
}
