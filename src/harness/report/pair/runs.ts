/** Reads the two run folders of a pair report. */

import { type Interval, measuredIntervals } from "../../metrics/intervals.ts";
import type { RunEvent } from "../../model/events.ts";
import type { Plan } from "../../model/plan.ts";
import type { Samples, Timeline } from "../../model/samples.ts";
import type { Verdict } from "../../model/verdict.ts";
import { readRun } from "../../stored/read-run.ts";
import { type OptionalServer, readOptionalServer, readVerdict } from "../../stored/run-files.ts";
import { type PhaseProfiles, readPhaseProfiles } from "../run/server/profiles.ts";

/** One of the two runs being compared. */
export interface PairedRun extends OptionalServer {
  /** The run's label in every table and chart. */
  readonly letter: "A" | "B";
  readonly plan: Plan;
  readonly events: readonly RunEvent[];
  readonly samples: Samples;
  readonly timeline: Timeline;
  readonly intervals: readonly Interval[];
  readonly verdict: Verdict;
  readonly profiles: readonly PhaseProfiles[];
}

export type RunPair = readonly [PairedRun, PairedRun];

export function readPaired(letter: PairedRun["letter"], folder: string): PairedRun {
  const { plan, events, samples, charted } = readRun(folder);
  const verdict = readVerdict(folder);
  const sampled = readOptionalServer(folder);
  return {
    letter,
    plan,
    events,
    samples,
    timeline: charted,
    intervals: measuredIntervals(plan.phases, events, samples.durationNs),
    ...sampled,
    profiles: sampled.server === null ? [] : readPhaseProfiles(folder, plan.phases, sampled.server),
    verdict,
  };
}
