/** The headline and the next steps of a suite run that a comparison decides, for its outputs and the dashboard. */

import type { OpenLimit } from "../../metrics/trends/open-limits.ts";
import { decideOutcome, leadingReason } from "../../model/outcome.ts";
import { type PairedChange, runSubject, type SuiteEntry, type SuiteRun } from "../../model/suite-run.ts";
import type { NextStep } from "../document/result.ts";
import { qualifiedHeadline } from "./caveats.ts";
import { acceptanceStep, openLimitHeadline, openLimitSteps, openLimitSubject } from "./open-limit.ts";
import { buildNames, isSurelyWorse, leadingChange, type Names, pairedHeadline } from "./paired-headline.ts";
import { blockingChange, blockingSteps, changesToAccept, entryBudgetSteps, pairedStep } from "./paired-steps.ts";

export interface SuiteAnswer {
  readonly run: SuiteEntry;
  readonly change: PairedChange;
  readonly headline: string;
  /** The step for `change` comes first. Those for all unresolved regressions are included. */
  readonly steps: readonly NextStep[];
}

/**
 * Null unless the first reason is a comparison's limit, or a pass has an unresolved regression or a `leadingChange`.
 * `names` are what the headline calls the previous build and the target. Default: their spellings.
 */
export function suiteAnswer(
  { outcome, runs }: SuiteRun,
  open: readonly OpenLimit[],
  names?: Names,
): SuiteAnswer | null {
  if (outcome === undefined) return null;
  const reason = leadingReason(outcome);
  const [largest] = open;
  if (outcome.status === "PASS" && largest !== undefined) {
    const { run, change, headline, steps } = earlierAnswer(largest, open, names);
    return { run, change, headline: `The suite passed, but ${headline}`, steps };
  }
  const earlier = open.find((limit) => openLimitSubject(limit) === reason?.subject);
  if (earlier !== undefined) return earlierAnswer(earlier, open, names);
  const candidates = runs.filter((run) =>
    reason === undefined ? run.outcome === "passed" : runSubject(run) === reason.subject,
  );
  return candidates.flatMap((run) => entryAnswer(run, open, names) ?? [])[0] ?? null;
}

/** The answer for a limit that an earlier suite run has failed, and that this one has not decided. */
function earlierAnswer(earlier: OpenLimit, open: readonly OpenLimit[], names?: Names): SuiteAnswer {
  const closing = {
    text: "If you have fixed the regression, run the suite again. A regression stays unresolved until its metric is within the limit.",
  };
  const steps = [...openLimitSteps(open, earlier), closing];
  return { run: earlier.run, change: earlier.lastBad.change, headline: openLimitHeadline(earlier, names), steps };
}

/** An entry's headline, which for a comparison is that of its own report. */
export function entryHeadline(run: SuiteEntry): string {
  return entryAnswer(run, [])?.headline ?? qualifiedHeadline(run, run.evidence);
}

function entryAnswer(run: SuiteEntry, open: readonly OpenLimit[], names?: Names): SuiteAnswer | null {
  const { comparison, evidence = [] } = run;
  if (comparison === undefined) return null;
  const { changes, pinned } = comparison;
  const change = leadingChange(changes, run.outcome === "passed" ? [] : decideOutcome([], evidence).reasons);
  if (change === undefined) return null;
  const answer = {
    run,
    change,
    headline: pairedHeadline(change, changes, names ?? buildNames(pinned.target, run.target)),
  };
  const blocking = blockingSteps(change, comparison, run.command);
  // The history of an unresolved regression tells which build was the first bad one.
  const own = open.find(({ current }) => current === change);
  if (own !== undefined)
    return isSurelyWorse(change)
      ? { ...answer, steps: [...openLimitSteps(open, own), ...blocking] }
      : earlierAnswer(own, open, names);
  const toAccept = changesToAccept(changes);
  const acceptance = toAccept.includes(change) ? [acceptanceStep(run, comparison, toAccept)] : [];
  const budget = entryBudgetSteps(blockingChange(change, comparison) ?? change, comparison, run);
  const steps = [pairedStep(change, comparison, run.command), ...blocking, ...budget];
  return { ...answer, steps: [...steps, ...acceptance, ...openLimitSteps(open)] };
}
