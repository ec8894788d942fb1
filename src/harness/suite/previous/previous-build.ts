/**
 * Compares an entry that has `comparePrevious` with the previous build: which run comes next, and what the runs so far
 * show. Like retries, both follow from the finished runs alone, so a resumed suite run needs no state of its own.
 */

import { assert } from "../../../base/assert.ts";
import { measureOf } from "../../metrics/measures.ts";
import { EXIT } from "../../model/exit.ts";
import { isFailure } from "../../model/outcome.ts";
import type { PairedMetric } from "../../model/suite-run.ts";
import { WAIVER_LIMITS } from "../../policy/waivers.ts";
import { electionTimeoutMsOf } from "../../run/observe/recovery.ts";
import { type Attempt, lastingEvidence } from "../attempt.ts";
import { comparesPrevious, type Entry } from "../entry.ts";
import { isInflatedByStalls, mayBeWorse, notCleared, pairMetrics, type Timing, worseInAll } from "./grossly-worse.ts";

/** A metric fails only if it is grossly worse in this many pairs of runs in a row. */
export const PAIRS: number = WAIVER_LIMITS.measurements;

/** The runs of one entry, in order. All have the same seed. */
export interface BothBuilds {
  readonly entry: Entry;
  /** The runs on the target that count. */
  readonly ended: readonly Attempt[];
  /** The runs on the previous build, which all targets of the entry share. */
  readonly previous: readonly Attempt[];
}

/**
 * - `moot`: the entry does not ask for it, or cannot pass whatever the previous build does.
 * - `within-margins`: no value is high enough to be grossly worse than any other.
 * - `needs-target`, `needs-previous`: that build has to run next.
 * - `no-baseline`: the previous build gave nothing to compare with, and is not tried again.
 * - `not-measured-again`: a metric was worse in each pair that has it, but not all pairs have it.
 */
type ComparisonState =
  | "moot"
  | "within-margins"
  | "needs-target"
  | "needs-previous"
  | "no-baseline"
  | "not-measured-again"
  | "no-worse"
  | "worse";

export interface PreviousComparison {
  readonly state: ComparisonState;
  /** The metrics of each pair of runs that has been compared. */
  readonly pairs: readonly (readonly PairedMetric[])[];
}

export function compareWithPrevious({ entry, ended, previous }: BothBuilds): PreviousComparison {
  const pairs: (readonly PairedMetric[])[] = [];
  const result = (state: ComparisonState): PreviousComparison => ({ state, pairs });
  if (!comparesPrevious(entry) || ended.length === 0) return result("moot");
  const timing = timingOf(entry);
  const baselines = previous.filter(isBaseline);
  for (const run of ended.slice(0, PAIRS)) {
    if (cannotPass(run)) return result("moot");
    const { serviceLevels = [] } = run;
    if (pairs.length === 0 && hasRequests(serviceLevels) && !mayBeWorse(serviceLevels, timing))
      return result("within-margins");
    const baseline = baselines[pairs.length];
    if (baseline === undefined) return result(mayRunAgain(previous) ? "needs-previous" : "no-baseline");
    assert(baseline.seed === run.seed, "the runs of a pair have one seed", { plan: run.plan, seed: run.seed });
    const pair = pairMetrics(serviceLevels, baseline.serviceLevels ?? [], timing);
    if (!hasRequests(pair)) return result("no-baseline");
    pairs.push(pair);
    if (notCleared(pairs).length === 0) return result("no-worse");
  }
  if (pairs.length < PAIRS) return result("needs-target");
  return result(worseInAll(pairs).length > 0 ? "worse" : "not-measured-again");
}

/**
 * Whether a run of the previous build can set limits. One that crashed, stopped serving, is inconclusive or was slowed
 * by the host would set limits that anything meets. A violation or a missed threshold leaves its measurements
 * valid.
 */
export function isBaseline({ evidence, serviceLevels }: Attempt): boolean {
  const harmless = ["violation", "threshold", "known", "warning", "pass"];
  if (serviceLevels === undefined || isInflatedByStalls(serviceLevels)) return false;
  return evidence.every(({ kind }) => harmless.includes(kind));
}

/** A build that is missing, or that refuses the plan, would do so again. */
function mayRunAgain(previous: readonly Attempt[]): boolean {
  const useless = previous.filter((run) => !isBaseline(run));
  return useless.length <= WAIVER_LIMITS.retries && useless.every(({ exitCode }) => exitCode < EXIT.usage);
}

function cannotPass(run: Attempt): boolean {
  return lastingEvidence(run).some(({ kind }) => isFailure(kind)) || run.exitCode >= EXIT.usage;
}

/** Even a run without load counts its elections, which alone would be no comparison. */
function hasRequests(metrics: readonly { readonly name: string }[]): boolean {
  return metrics.some(({ name }) => measureOf(name)?.isErrorRate);
}

function timingOf({ plan, registry }: Entry): Timing {
  return { electionTimeoutNs: electionTimeoutMsOf(plan, registry) * 1e6, deadlineNs: plan.clients.deadlineMs * 1e6 };
}
