/** The statistical test behind `faultline fixed`: whether a new build no longer shows a failure of an old one. */

import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { assert } from "../../../base/assert.ts";
import type { DoubtCause } from "../../model/doubts.ts";
import { failureText, followedName } from "../../model/failure.ts";
import { plural } from "../../model/format.ts";
import { type Classification, decideOutcome, type Evidence, type Outcome } from "../../model/outcome.ts";
import type { Plan, Target } from "../../model/plan.ts";
import type { Threshold, ThresholdResult } from "../../model/threshold.ts";
import { concessionsOf, whyPromisesLess } from "../../plan/concessions.ts";
import { evaluateSeries } from "../../policy/series.ts";
import { measuredText } from "../../report/text/threshold.ts";
import { RunError } from "../../run/error.ts";
import { thresholdEvidence } from "../../run/evaluate/gate.ts";
import { throwIfInterrupted } from "../../run/hooks.ts";
import { CLEAN_RUNS_MAX, cleanRunsNeeded, failureRateBound, type Rate, runsToReproduce } from "../../stats/binomial.ts";
import { RUN_FILES } from "../../stored/run-files.ts";
import { type Followed, followedAfter, hasFollowed, isFollowedLimit, nameOf, textOf } from "./followed.ts";
import { isStall, isViolationOrCrash } from "./problems.ts";
import type { TrialRunner } from "./runner.ts";
import { selectFailure } from "./selection.ts";
import { RunTally, summarizeSeries } from "./tally.ts";
import { type Failed, missedIn, reproductionIn, resultIn, unfollowedText } from "./thresholds.ts";
import type { Trial } from "./trial.ts";

interface FixedOptions {
  /** Runs the plan once on the old build, with a new seed. `new` does the same on the new build. */
  readonly old: () => Promise<Trial>;
  readonly new: () => Promise<Trial>;
  /** What to look for. If null, it is the old build's first violation or crash, or else its first failure. */
  readonly failure: Followed | null;
  /** Restricts that first failure to a name, as `selectFailure` reads it. */
  readonly check?: string | undefined;
  /** The old build's known failure rate; it then has to fail only once here. If null, the rate is measured. */
  readonly oldRate: Rate | null;
  /** What the builds declare. Default: the same. */
  readonly targets?: { readonly old: Target; readonly new: Target };
  readonly log: (text: string) => void;
}

export interface FixedResult {
  /**
   * The conclusion. `unknown` means that neither was shown: for example, the old build failed too rarely for a clean
   * new build to prove anything.
   */
  readonly kind: "fixed" | "broken" | "unknown";
  /** The result in one sentence. */
  readonly text: string;
  /** The name of the failure that was looked for; null if the old build showed none. */
  readonly failure: string | null;
  readonly old: Rate;
  /** The conclusive runs of the new build. One that only missed a threshold counts as failed if that is followed. */
  readonly new: Rate;
  /** The 95 % upper confidence bound on the new build's failure rate, from 0 to 1. Null unless `kind` is "fixed". */
  readonly hidden: number | null;
  /** If a threshold is followed, its result in each run of the old build, and in each conclusive run of the new one. */
  readonly threshold?: { readonly old: readonly ThresholdResult[]; readonly new: readonly ThresholdResult[] };
  /** A threshold that is not followed, if it is all that has failed on the old build. */
  readonly onlyMissed?: Threshold;
  readonly outcome: Outcome;
  /** The report of the new build's run that failed. */
  readonly report?: string;
}

/** What the runs of the old build have shown. */
interface Reproduction {
  readonly failure: Followed | null;
  readonly rate: Rate;
  readonly runs: readonly Failed[];
  /** The checks that threw in the last run, which ends the test. */
  readonly thrown: readonly Evidence[];
}

/** The answer to whether the failure is fixed, with the new build's runs. */
interface Conclusion {
  readonly answer: Classification;
  readonly text: string;
  readonly rate: Rate;
  readonly evidence: readonly Evidence[];
  /** The results of a followed threshold. Default: none. */
  readonly results?: readonly ThresholdResult[];
}

/** The probability that each conclusion is wrong. */
export const ERROR_PROBABILITY = 0.01;
const OLD_RUNS = 15;
/** How many folders are kept of runs whose only failure a stall excused. A busy host can yield hundreds. */
const STALLED_KEPT_MAX = 3;
const SUBJECT = "fix";
const NO_RUNS: Rate = { failed: 0, runs: 0 };

/** Runs `testFix` on real clusters. Rejects with `RunError` if no run can start, or if the series is stopped. */
export async function verifyFix(
  plans: { readonly old: Plan; readonly new: Plan },
  known: Pick<FixedOptions, "failure" | "check" | "oldRate">,
  trials: TrialRunner,
): Promise<FixedResult> {
  const { progress, interruption } = trials.series.context;
  let lastFolder = "";
  let stalled = 0;
  const runOn = (plan: Plan) => async (): Promise<Trial> => {
    const trial = await trials.run(plan);
    throwIfInterrupted(interruption, "there was a result");
    lastFolder = trial.folder;
    // A failure of the new build is the answer, whether or not its run could be saved.
    const { fullDisk } = trials.series;
    if (fullDisk !== null && !(plan === plans.new && trial.status === "FAIL"))
      throw new RunError(`the disk is full, so the test ends without a result: ${fullDisk}`, "environment");
    if (isOnlyStalled(trial) && ++stalled > STALLED_KEPT_MAX) rmSync(trial.folder, { recursive: true, force: true });
    return trial;
  };
  const result = await testFix({
    ...known,
    targets: { old: plans.old.target, new: plans.new.target },
    old: runOn(plans.old),
    new: runOn(plans.new),
    log: (text) => progress.log(text),
  });
  const report = join(lastFolder, RUN_FILES.report);
  return result.outcome.status === "FAIL" && lastFolder !== "" && existsSync(report) ? { ...result, report } : result;
}

function isOnlyStalled({ status, failures, doubts }: Trial): boolean {
  return status !== "FAIL" && failures.length === 0 && doubts.length > 0 && doubts.every(isStall);
}

/**
 * Tests whether the new build fixes the failure. The old build must reproduce it first, and its failure rate sets how
 * many clean runs the new build needs. Any failure of the new build ends the test. Rejects as the runs do.
 */
export async function testFix(options: FixedOptions): Promise<FixedResult> {
  const old = await runOld(options);
  const { failure, runs } = old;
  const { answer, text, rate, evidence, results = [] } = await conclude(old, options);
  const outcome = decideOutcome(
    [SUBJECT],
    [
      { subject: SUBJECT, ...answer, summary: text },
      ...evidence,
      ...displacedWarnings(old),
      ...concessionWarnings(options),
    ],
  );
  const isFixed = outcome.status === "PASS";
  const onlyMissed = onlyMissedOf(old);
  return {
    kind: isFixed ? "fixed" : rate.failed > 0 ? "broken" : "unknown",
    text,
    failure: failure && nameOf(failure),
    old: old.rate,
    new: rate,
    hidden: isFixed ? failureRateBound(rate.runs) : null,
    ...(failure?.kind === "threshold" && {
      threshold: { old: runs.map((run) => reproductionIn(run, failure)), new: results },
    }),
    ...(onlyMissed && { onlyMissed }),
    outcome,
  };
}

function onlyMissedOf({ failure, rate, runs, thrown }: Reproduction): Threshold | null {
  const missed = runs.flatMap(missedIn).find(({ text }) => !isFollowedLimit(failure, text));
  const hasMore = rate.failed > 0 || thrown.length > 0 || runs.some(({ failures }) => failures.length > 0);
  if (missed === undefined || hasMore) return null;
  const { text, figure, comparison, limit } = missed;
  return { text, figure, comparison, limit };
}

/** The runs that verify a threshold are too few to verify a rare failure, which must not go unnoticed beside it. */
function displacedWarnings({ failure, runs }: Reproduction): readonly Evidence[] {
  const [other] = runs.flatMap(({ failures }) => failures);
  if (failure?.kind !== "threshold" || other === undefined) return [];
  const summary = `The old build also had a failure whose fix this test does not verify: ${failureText(other)}`;
  return [{ subject: "old build", kind: "warning", summary }];
}

function concessionWarnings({ targets }: FixedOptions): readonly Evidence[] {
  const summary = targets && whyPromisesLess(targets.old, targets.new, ["the old one", "The new build"]);
  return summary ? [{ subject: "promise", kind: "warning", summary }] : [];
}

/**
 * An inconclusive run counts as one without the failure. That needs no waiver, since it cannot help the fix: it lowers
 * a measured rate, and with a known rate it uses up one of the tries to reproduce the failure.
 */
async function runOld(options: FixedOptions): Promise<Reproduction> {
  const { oldRate, check, log } = options;
  const runsMax = oldRate === null ? OLD_RUNS : runsToReproduce(oldRate, ERROR_PROBABILITY);
  let known = options.failure;
  let failure = known;
  let rate = NO_RUNS;
  const runs: Failed[] = [];
  while (rate.runs < runsMax && (oldRate === null || rate.failed === 0)) {
    const { status, failures, thresholds = [], evidence } = await options.old();
    const wasMissed = runs.some((earlier) => missedIn(earlier).length > 0);
    const run = { failures, thresholds, evidence };
    runs.push(run);
    const seen = runs.flatMap((one) => one.failures);
    known &&= followedAfter(run, known);
    // An outage in an early run must not displace the violation that the plan was written for.
    failure = known ?? selectFailure(seen.filter(isViolationOrCrash), check) ?? selectFailure(seen, check);
    rate = rateOf(failure, runs);
    const missed = wasMissed ? null : onlyMissedOf({ failure, rate, runs, thrown: [] });
    if (missed !== null) log(unfollowedText(missed));
    const thrown = evidence.filter(({ cause }) => cause === "check-threw");
    if (thrown.length > 0) return { failure, rate, runs, thrown };
    if (status === "INCONCLUSIVE") log(`run ${rate.runs} of the old build: ${evidence[0]?.summary}`);
    const count = `${rate.failed} of ${plural(rate.runs, "run")}`;
    log(`the old build: ${count} had the failure (at most ${plural(runsMax, "run")})`);
  }
  return { failure, rate, runs, thrown: [] };
}

function rateOf(wanted: Followed | null, runs: readonly Failed[]): Rate {
  const failed = runs.filter((run) => wanted !== null && hasFollowed(run, wanted));
  return { failed: failed.length, runs: runs.length };
}

async function conclude(old: Reproduction, options: FixedOptions): Promise<Conclusion> {
  const { failure, rate, thrown } = old;
  const untested = (cause: DoubtCause, text: string): Conclusion => ({
    answer: { kind: "inconclusive", cause },
    text,
    rate: NO_RUNS,
    evidence: thrown,
  });
  if (thrown.length > 0) return untested("check-threw", `a check threw an error in run ${rate.runs} of the old build`);
  if (failure === null || rate.failed === 0) return untested("bug-undetected", unreproducedText(old, options.check));
  const { targets } = options;
  const [conceded] =
    targets === undefined || failure.kind === "threshold" ? [] : concessionsOf(targets.old, targets.new, failure);
  if (conceded !== undefined) {
    const text = `the new build gives up the ${conceded}, which may hide this failure: ${textOf(failure)}`;
    return { answer: { kind: "usage" }, text, rate: NO_RUNS, evidence: [] };
  }
  const needed = cleanRunsNeeded(options.oldRate ?? rate, ERROR_PROBABILITY);
  if (needed === null)
    return untested(
      "bug-undetected",
      `the old build fails too rarely: even ${CLEAN_RUNS_MAX} clean runs would not prove a fix`,
    );
  const reproduced = `${rate.failed} of ${plural(rate.runs, "run")} of the old build failed (${nameOf(failure)})`;
  const basis = options.oldRate === null ? "at that rate" : "at the rate of --old-rate";
  options.log(`${reproduced}: ${basis}, the new build needs ${plural(needed, "clean run")}`);
  return await runNew(failure, needed, options);
}

/** Says what the old build has shown in place of the failure. */
function unreproducedText(old: Reproduction, check: string | undefined): string {
  const { failure, runs } = old;
  const count = plural(runs.length, "run");
  const [other] = runs.flatMap(({ failures }) => failures);
  const wanted = failure === null ? check : textOf(failure);
  if (other !== undefined)
    return `the old build fails in another way (${failureText(other)}), but none of ${count} had this failure: ${wanted}`;
  const missed = onlyMissedOf(old);
  if (missed !== null) {
    const times = runs.filter((run) => missedIn(run).some(({ text }) => text === missed.text)).length;
    return `the old build only missed the threshold ${missed.text}, in ${times} of ${count}, and --check does not name it`;
  }
  const results = failure?.kind === "threshold" ? runs.map((run) => reproductionIn(run, failure)) : [];
  const [first] = results;
  if (first !== undefined && results.every(({ verdict }) => verdict === "inconclusive"))
    return `none of ${count} of the old build could decide the ${wanted}: ${measuredText(first)}`;
  return `the old build did not fail in ${runs.length} runs, so a fix cannot be verified`;
}

/** Runs the new build until it has `needed` clean runs, or can no longer pass. */
async function runNew(failure: Followed, needed: number, options: FixedOptions): Promise<Conclusion> {
  const name = nameOf(failure);
  const tally = new RunTally();
  const results: ThresholdResult[] = [];
  let clean = 0;
  const conclusion = (answer: Classification, text: string, rate: Rate = { failed: 0, runs: clean }): Conclusion => ({
    answer,
    text,
    rate,
    evidence: summarizeSeries(evaluateSeries("unlucky-seeds", tally.runs)),
    results,
  });
  for (let number = 1; clean < needed; number++) {
    const ran = await options.new();
    const result = failure.kind === "threshold" ? resultIn(ran, failure) : null;
    const trial = result === null ? ran : requiringValue(ran, result);
    tally.add(trial.evidence);
    if (result !== null && trial.status !== "INCONCLUSIVE") results.push(result);
    const [first] = trial.failures;
    const failed = { failed: 1, runs: clean + 1 };
    if (first !== undefined) {
      const isSame = result === null && hasFollowed(trial, failure);
      const what = isSame ? `still fails (${name})` : `fails in another way (${followedName(first)})`;
      // Scripts rely on exit code 2 for a broken build, also if it crashes or hangs.
      return conclusion({ kind: "violation" }, `the new build ${what}, in run ${number}`, failed);
    }
    if (result?.verdict === "missed")
      return conclusion({ kind: "threshold" }, `the new build still misses the ${name}, in run ${number}`, failed);
    if (trial.status === "FAIL") {
      const which = result === null ? "a threshold" : `another threshold (${missedIn(trial)[0]?.text})`;
      return conclusion({ kind: "threshold" }, `the new build missed ${which}, in run ${number}`, {
        ...failed,
        failed: 0,
      });
    }
    if (trial.status === "PASS") options.log(`run ${++clean} of ${needed} of the new build is clean`);
    const atBest = evaluateSeries("unlucky-seeds", [...tally.runs, { evidence: [], times: needed - clean }]);
    if (!atBest.isConclusive) {
      const text = `the new build was inconclusive in ${atBest.inconclusive} of ${plural(number, "run")}`;
      return conclusion({ kind: "inconclusive", cause: "too-few-runs" }, text);
    }
  }
  assert(
    results.every(({ verdict }) => verdict === "met"),
    "every clean run has met the followed threshold",
  );
  const bound = `its failure rate is below ${Math.ceil(failureRateBound(clean) * 100)} % with 95 % confidence`;
  return conclusion({ kind: "pass" }, `fixed: 0 of ${clean} runs of the new build failed (${name}); ${bound}`);
}

/** A run can pass without meeting the threshold, for example if a waiver has excused the miss. That proves no fix. */
function requiringValue(trial: Trial, result: ThresholdResult): Trial {
  if (trial.status !== "PASS" || result.verdict === "met") return trial;
  return { ...trial, status: "INCONCLUSIVE", evidence: [...trial.evidence, thresholdEvidence(result)] };
}
