/**
 * Reads a run of any release into today's form. The upgrade happens in memory, and invents nothing: what a run never
 * measured stays absent. The readers of run-files.ts upgrade what one file can tell, and these what takes several.
 */
import type { RunHistory } from "../history/run-history.ts";
import type { Samples } from "../model/samples.ts";
import type { StoredRun } from "../model/stored-run.ts";
import { readEvents, readPlan, readSamples } from "./run-files.ts";
import { withFaultEffects } from "./upgrade/causes.ts";
import { remeasure, withAssumedStalls } from "./upgrade/evaluation.ts";
import { intervalsOf, scopeOf } from "./upgrade/intervals.ts";
import { timelinesOf } from "./upgrade/timeline.ts";

/** Throws a system error if the plan, the events or the samples are missing, and `RunFileError` if they are damaged. */
export function readRun(folder: string): StoredRun {
  const plan = readPlan(folder);
  const events = withFaultEffects(readEvents(folder), plan.faults);
  const samples = readSamples(folder);
  const intervals = intervalsOf(samples, events);
  return {
    plan,
    events,
    samples,
    intervals,
    ...timelinesOf({ plan, events, samples }),
    scope: scopeOf(samples, intervals),
    // The releases that counted them, up to 2d1094b, are those that stored no total.
    latenciesIncludeTimeouts: samples.total === undefined,
  };
}

/** The samples for a new verdict, whose upgrade needs the history. A report does not read all of that. */
export function samplesToEvaluate(
  run: StoredRun,
  history: RunHistory,
): { readonly samples: Samples; readonly remeasured: Samples | undefined } {
  return { samples: withAssumedStalls(run.samples), remeasured: remeasure(run, history) };
}
