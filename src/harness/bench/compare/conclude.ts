/** Turns a comparison's measurements into evidence and an outcome. It has no side effects. */

import { measureOf } from "../../metrics/measures.ts";
import { evaluateOverRuns } from "../../metrics/thresholds.ts";
import { floorOf } from "../../metrics/trends/trends.ts";
import { plural } from "../../model/format.ts";
import { type MetricUnit, splitMetricName, WHOLE_RUN } from "../../model/metric.ts";
import { decideOutcome, type Evidence, headlineOf, type Outcome, statusOf, withSuffix } from "../../model/outcome.ts";
import { limitSubject } from "../../model/suite-run.ts";
import type { Threshold, ThresholdResult } from "../../model/threshold.ts";
import { evaluateSeries, type SeriesRun } from "../../policy/series.ts";
import { waive } from "../../policy/waivers.ts";
import { metricWords } from "../../report/text/metric-change.ts";
import { signed } from "../../report/text/paired-change.ts";
import { isWorseBeyondNoise, leadingChange, pairedHeadline } from "../../report/text/paired-headline.ts";
import { concludeThreshold, thresholdEvidence } from "../../run/evaluate/gate.ts";
import { changeOf, evaluateLimits, failsEarly, UNTESTED_TAILS } from "./changes.ts";
import type { Change, Comparison, Limit, LimitResult, Pair } from "./comparison.ts";
import { changeRecord } from "./record.ts";
import { safetySubject } from "./safety.ts";
import { durabilityProviso } from "./syncs.ts";
import { changeText } from "./text.ts";
import { compareErrorRates, compareHitRates, compareListRates, WORK_SUBJECT } from "./work.ts";

export interface ComparisonFindings {
  /** The display names of A and B, from `namesOf`. */
  readonly names: readonly [string, string];
  /** The compared phase, as metrics name it. */
  readonly phase: string;
  readonly limits: readonly Limit[];
  readonly thresholds: readonly Threshold[];
  /** The number of planned interim analyses. */
  readonly looks: number;
  /** Evidence from single runs (safety, crashes, liveness) and from an interrupt. */
  readonly evidence: readonly Evidence[];
  readonly pairs: readonly Pair[];
  /** The pairs that were discarded as inconclusive, each with its evidence. */
  readonly discarded: readonly SeriesRun[];
  /** The thresholds' results in each of B's runs. */
  readonly thresholdRuns: readonly (readonly ThresholdResult[])[];
  /** Whether B has the race detector. Default: false. */
  readonly isSlowed?: boolean;
  /** The unit of every metric that any run had. */
  readonly units: ReadonlyMap<string, MetricUnit>;
  /** The total duration of the pairs. */
  readonly pairsMs: number;
}

type Conclusion = Pick<Comparison, "judged" | "others" | "thresholds" | "outcome" | "headline" | "exitCode">;

/** The subject that is reported as missing if no pair was measured. */
const PERFORMANCE_SUBJECT = "performance";
/** The headline of a pass names a change that uses more than this share of its limit. */
const NOTABLE_SHARE = 0.25;

export function conclude(findings: ComparisonFindings): Conclusion {
  const { names, phase, pairs, units, limits } = findings;
  const safety = names.map(safetySubject);
  const discarded = evaluateSeries("replaced-runs", findings.discarded).runs.flatMap(({ evidence }) => evidence);
  const ofRuns = [...findings.evidence, ...discarded.map((doubt) => withSuffix(doubt, " (the pair was discarded)"))];
  if (pairs.length === 0) {
    const outcome = decideOutcome([...safety, PERFORMANCE_SUBJECT], ofRuns);
    return { judged: [], others: [], thresholds: [], ...withHeadline(outcome, [], names) };
  }
  const judged = evaluateLimits(pairs, limits, units, findings.looks);
  const resultsOf = (index: number): readonly ThresholdResult[] =>
    findings.thresholdRuns.flatMap((run) => run[index] ?? []);
  const concluded = findings.thresholds.map((threshold, i) => {
    const isSlowed = findings.isSlowed === true && !resultsOf(i).some(({ beyondTiming }) => beyondTiming);
    return concludeThreshold(evaluateOverRuns(threshold, resultsOf(i)), { isSlowed });
  });
  const thresholds = concluded.map(({ result }) => result);
  const outcome = decideOutcome(
    [...safety, WORK_SUBJECT, ...limits.filter(({ required }) => required).map(limitSubject)],
    [
      ...ofRuns,
      // Attach the duration of all pairs to one piece of evidence only, because all metrics come from the same runs.
      ...compareErrorRates(pairs, phase, names, limits).map((one, i) =>
        i === 0 ? { ...one, durationMs: findings.pairsMs } : one,
      ),
      ...compareHitRates(pairs, phase, names),
      ...compareListRates(pairs, phase, names),
      ...judged.map(changeEvidence),
      ...concluded.map(({ evidence }) => evidence),
      ...thresholds.flatMap(({ verdict }, i) => (verdict === "met" ? undecidedRuns(resultsOf(i)) : [])),
    ],
  );
  return { judged, others: othersOf(findings), thresholds, ...withHeadline(outcome, judged, names) };
}

/** Whether to stop after the latest pair. Between interim analyses (`isLook`), only a large regression stops it. */
export function isDecided(findings: ComparisonFindings, isLook: boolean): boolean {
  const { pairs, limits, units, looks, phase, names } = findings;
  if (!isLook) return failsEarly(pairs, limits);
  const judged = evaluateLimits(pairs, limits, units, looks);
  const work = compareErrorRates(pairs, phase, names, limits).map(({ kind }) => statusOf(kind));
  if (work.includes("FAIL") || judged.some(({ decision }) => decision === "fail")) return true;
  // More pairs cannot decide a default metric that no run has, such as a p99 at a low rate.
  const isOpen = (one: LimitResult): boolean => one.decision !== "pass" && (one.limit.required || one.pairs > 0);
  return !work.includes("INCONCLUSIVE") && !judged.some(isOpen);
}

function changeEvidence(change: LimitResult): Evidence {
  const subject = limitSubject(change.limit);
  const summary = changeText(change);
  if (change.decision === "pass") return { subject, kind: "pass", summary };
  if (change.decision === "fail") return { subject, kind: "regression", summary: `Regression: ${summary}` };
  const doubt: Evidence = { subject, kind: "inconclusive", cause: "too-few-samples", summary };
  return change.limit.required ? doubt : waive("ungated-metric", doubt);
}

/** The headline names the change that matters most. */
function withHeadline(
  outcome: Outcome,
  judged: readonly LimitResult[],
  names: ComparisonFindings["names"],
): Pick<Conclusion, "outcome" | "headline" | "exitCode"> {
  // Checks that did not run because of a failure are not listed as further causes.
  const causes = outcome.reasons.filter(({ kind }) => statusOf(kind) === outcome.status);
  const changes = judged.map(changeRecord);
  const lead = leadingChange(changes, causes);
  const headline =
    lead === undefined
      ? headlineOf({ ...outcome, reasons: causes }, passText(judged, names) + durabilityProviso(outcome))
      : pairedHeadline(lead, changes, names);
  return { outcome, headline, exitCode: outcome.exitCode };
}

function passText(judged: readonly LimitResult[], [a, b]: ComparisonFindings["names"]): string {
  // A metric can have both a percentage and a factor.
  const passed = new Set(judged.filter(({ decision }) => decision === "pass").map(({ figure }) => figure));
  const within = plural(passed.size, "metric is within its limit", "metrics are within their limits");
  const undecided = judged
    .filter(({ decision }) => decision === "inconclusive")
    .map(({ figure }) => metricWords(figure));
  const rest = undecided.length === 0 ? "" : `; undecided: ${undecided.join(", ")}`;
  const usedShare = ({ median, limit }: LimitResult): number => median / limit.share;
  if (judged.some((one) => usedShare(one) > 1)) return `No limit failed in ${b} against ${a}: ${within}${rest}`;
  // A significant change can still be tiny, so its size counts too.
  const [worse] = judged
    .filter(
      (one) =>
        one.decision === "pass" &&
        isWorseBeyondNoise({ ...changeRecord(one), spread: one.spread }) &&
        usedShare(one) > NOTABLE_SHARE,
    )
    .sort((one, other) => usedShare(other) - usedShare(one));
  if (worse !== undefined)
    return `${b} is within the limits against ${a}, with ${metricWords(worse.figure)} at ${signed(worse.median)}${rest}`;
  return `No regression in ${b} against ${a}: ${within}${rest}`;
}

function othersOf({ pairs, units, limits }: ComparisonFindings): readonly Change[] {
  return [...units].flatMap(([figure, unit]): Change[] => {
    // Skip throughput, which is the fixed rate for both builds, and whole-run metrics, which repeat the only phase.
    const { where } = splitMetricName(figure) ?? {};
    const { isOutage } = measureOf(figure) ?? {};
    if (unit === "per-second" || unit === "count" || (where === WHOLE_RUN && !isOutage)) return [];
    if (limits.some((limit) => limit.figure === figure)) return [];
    const change = changeOf(pairs, figure, unit, UNTESTED_TAILS);
    // The pairs have the floor in place of a shorter outage, and that must not be shown as a measured one.
    const hasNoOutage = isOutage && Math.max(change.a, change.b) <= floorOf({ name: figure, unit });
    return change.pairs === 0 || hasNoOutage ? [] : [change];
  });
}

/** The runs that `evaluateOverRuns` left out, because they could not decide the threshold. */
function undecidedRuns(runs: readonly ThresholdResult[]): readonly Evidence[] {
  const undecided = runs.filter(({ verdict }) => verdict === "inconclusive");
  const [first] = undecided;
  if (first === undefined) return [];
  const doubt = withSuffix(thresholdEvidence(first), ` (in ${undecided.length} of ${runs.length} runs)`);
  return evaluateSeries("unlucky-seeds", [
    { evidence: [doubt], times: undecided.length },
    { evidence: [], times: runs.length - undecided.length },
  ]).runs.flatMap(({ evidence }) => evidence);
}
