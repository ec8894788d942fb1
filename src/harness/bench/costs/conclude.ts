/** Turns the pairs of a comparison of costs into evidence and an outcome. It has no side effects. */
import { assert } from "../../../base/assert.ts";
import { COST_MEASURES, isErratic } from "../../metrics/cost-measures.ts";
import { COST_MEASURE_NAMES, type CostCase, type CostMeasureName, splitCostMetric } from "../../model/costs.ts";
import { capitalize, plural } from "../../model/format.ts";
import {
  decideOutcome,
  type Evidence,
  headlineOf,
  isFailure,
  ofPreviousBuild,
  statusOf,
  withPrefix,
} from "../../model/outcome.ts";
import { REMARK } from "../../model/qualifiers.ts";
import { limitSubject } from "../../model/suite-run.ts";
import { evaluateSeries } from "../../policy/series.ts";
import { WAIVER_LIMITS, waive } from "../../policy/waivers.ts";
import { pairedHeadline } from "../../report/text/paired-headline.ts";
import { LARGE } from "../compare/changes.ts";
import type { Comparison, Limit, Pair } from "../compare/comparison.ts";
import { durabilityProviso } from "../compare/syncs.ts";
import { workOf } from "./cases/catalogue.ts";
import type { CostPair } from "./pair.ts";
import { caseSubject } from "./problems.ts";
import {
  byImportance,
  type CostResult,
  costRecord,
  costResults,
  evaluateCosts,
  sentenceOf,
  shownValues,
} from "./results.ts";
import { type Both, SIDES } from "./sides.ts";
import { CONFIRMING_PAIRS, decideCost, decideImprovement, ratiosOf } from "./verdict.ts";

export interface CostFindings {
  readonly names: Both<string>;
  readonly cases: readonly CostCase[];
  readonly limits: readonly Limit[];
  /** The limits that the user has set. Unlike `limits`, they include limits on cases that do not run. */
  readonly explicitLimits: readonly Limit[];
  readonly samples: readonly CostPair[];
  /** What does not come from a pair, such as an interrupt. */
  readonly evidence: readonly Evidence[];
}

/** A longer list of skipped cases is only counted in the summary. */
const NAMED_CASES_MAX = 5;

/** The cases for the next pair. None if all are decided, or if a build is broken. */
export function openCases(findings: CostFindings): readonly CostCase[] {
  const { cases, limits, samples } = findings;
  const refused = samples.flatMap((sample) => sample.refused);
  const refusals = refused.map((name) => caseSubject({ name }));
  const isFatal = ({ kind, subject }: Evidence): boolean => statusOf(kind) !== "PASS" && !refusals.includes(subject);
  if (problemEvidence(findings).some(isFatal)) return [];
  const closed = [...refused, ...skippedNames(findings)];
  const pairs = samples.map(({ pair }) => pair);
  const results = costResults({ judged: evaluateCosts(pairs, limits), pairs });
  const measured = new Set(results.map(({ costCase }) => costCase));
  const open = results.filter((result) => needsAnotherPair(result, pairs));
  const dependent = open.findLast((result) => mayDependOnEarlierCases(result, pairs));
  const preceding = dependent === undefined ? [] : cases.slice(0, cases.indexOf(dependent.costCase));
  const wanted = new Set([...preceding, ...open.map(({ costCase }) => costCase)]);
  return cases.filter((one) => !closed.includes(one.name) && (wanted.has(one) || !measured.has(one)));
}

function needsAnotherPair({ figure, factor, costCase, measure }: CostResult, pairs: readonly Pair[]): boolean {
  const ratios = ratiosOf(pairs, figure);
  const decision = decideCost(ratios, factor, isErratic(measure));
  if (decision === "inconclusive" || decideImprovement(ratios, factor, isErratic(measure)) === "open") return true;
  // A job runs only once in a pair, so a host stall during A's job can hide a regression in B.
  const isTimedJob = costCase.kind === "job" && !workOf(costCase).isForHeap;
  return ratios.length === 1 && isTimedJob && pairs.some((pair) => hasStalled(pair, figure));
}

/** Whether a cost far exceeded its limit in the first pair, but met it in the second, which skips the decided cases. */
function mayDependOnEarlierCases({ figure, factor, measure }: CostResult, pairs: readonly Pair[]): boolean {
  const [first = 0, second = Infinity] = ratiosOf(pairs, figure);
  return !COST_MEASURES[measure].isTimed && first > LARGE.factor * factor && second <= factor;
}

function hasStalled({ qualifiers }: Pair, metric: string): boolean {
  return qualifiers?.[metric]?.some(({ kind }) => kind === "host-stall") === true;
}

export function concludeCosts(
  findings: CostFindings,
): Pick<Comparison, "judged" | "outcome" | "headline" | "exitCode"> {
  const { cases, limits, samples } = findings;
  const pairs = samples.map(({ pair }) => pair);
  const judged = evaluateCosts(pairs, limits);
  const results = costResults({ judged, pairs });
  const exceeded = byImportance(results.filter(({ decision }) => decision !== "pass"));
  const measured = new Set(results.map(({ costCase }) => costCase));
  const ofLimits = exceeded.map((result) => limitEvidence(result, pairs));
  const blocked = exceeded.filter((_, i) => ofLimits[i]?.kind !== "warning").map(({ costCase }) => costCase);
  const passes = [...measured]
    .filter((costCase) => !blocked.includes(costCase))
    .map((one): Evidence => ({ subject: caseSubject(one), kind: "pass", summary: `No regression in ${one.label}` }));
  const problems = problemEvidence(findings);
  const skipped = skippedNames(findings);
  const unmeasured = cases.filter((costCase) => !measured.has(costCase) && !skipped.includes(costCase.name));
  const unmetered = findings.explicitLimits.filter((limit) => !judged.some((one) => one.limit === limit));
  const outcome = decideOutcome(
    passes.map(({ subject }) => subject),
    [
      ...findings.evidence,
      ...problems,
      ...ofLimits,
      ...(problems.some(({ kind }) => isFailure(kind))
        ? []
        : [...unmeasuredEvidence(unmeasured), ...unmetered.map((limit) => unmeteredEvidence(limit, findings))]),
      ...skipEvidence(findings),
      ...lackEvidence(findings),
      ...incomparableMeasures(findings).map(incomparableEvidence),
      ...passes,
    ],
  );
  assert(outcome.status !== "PASS" || (measured.size > 0 && unmeasured.length === 0), "a pass has measured its cases");
  const decisive = exceeded.find(({ limit }) => limitSubject(limit) === outcome.reasons[0]?.subject);
  const { a, b } = findings.names;
  const ifPassed = `No regression in ${b} against ${a}: ${plural(measured.size, "case is within its limits", "cases are within their limits")}`;
  const headline =
    decisive === undefined
      ? headlineOf(outcome, ifPassed + durabilityProviso(outcome))
      : pairedHeadline(costRecord(decisive), exceeded.map(costRecord), [a, b]);
  return { judged, outcome, headline, exitCode: outcome.exitCode };
}

function limitEvidence(result: CostResult, pairs: readonly Pair[]): Evidence {
  const { limit, factor, pairsBeyond } = result;
  const proof = `${shownValues(result).join(" to ")}; over ${factor} times in ${pairsBeyond} of ${plural(result.pairs, "pair")}`;
  const subject = limitSubject(limit);
  if (result.decision === "fail")
    return { subject, kind: "regression", summary: `${capitalize(sentenceOf(result))} (${proof})` };
  const summary = `Too few pairs to decide whether ${sentenceOf(result)} (${proof} so far; a failure needs ${CONFIRMING_PAIRS})`;
  const doubt: Evidence = { subject, kind: "inconclusive", cause: "too-few-runs", summary };
  return isExplainedByStalls(result, pairs) ? waive("stalled-cost", doubt) : doubt;
}

function isExplainedByStalls({ figure, measure, factor }: CostResult, pairs: readonly Pair[]): boolean {
  if (!COST_MEASURES[measure].isTimed) return false;
  return pairs.every((pair) => {
    const [ratio = 1] = ratiosOf([pair], figure);
    return ratio <= factor || (hasStalled(pair, figure) && ratio <= WAIVER_LIMITS.stalledCostFactor);
  });
}

/** The cases that a disrupted pair did not reach run in the next one, so its doubt is waived. */
function problemEvidence({ samples, names }: CostFindings): readonly Evidence[] {
  const runs = samples.map(({ problems }) => ({
    evidence: problems.map(({ side, evidence: { source: _, ...evidence } }) =>
      // Only failures are attributed to the previous build. An error of both builds is recorded as a doubt about A.
      withPrefix(names[side], side === "a" && isFailure(evidence.kind) ? ofPreviousBuild(evidence) : evidence),
    ),
  }));
  return evaluateSeries("replaced-runs", runs).runs.flatMap(({ evidence }) => evidence);
}

function skippedNames({ samples }: CostFindings): readonly string[] {
  return samples.flatMap(({ skipped }) => skipped.map(({ name }) => name));
}

/** The names of a few cases, or else their number with the names as details. */
function listed(cases: readonly Pick<CostCase, "name">[]): { readonly text: string; readonly details?: string[] } {
  const names = cases.map(({ name }) => name).join(", ");
  return cases.length <= NAMED_CASES_MAX ? { text: names } : { text: plural(cases.length, "case"), details: [names] };
}

function unmeasuredEvidence(cases: readonly CostCase[]): readonly Evidence[] {
  if (cases.length === 0) return [];
  const { text, ...details } = listed(cases);
  return [{ subject: "cases", kind: "inconclusive", cause: "no-result", summary: `Not measured: ${text}`, ...details }];
}

/** The doubt about a limit of the user's whose metric was not measured. */
function unmeteredEvidence(limit: Limit, findings: CostFindings): Evidence {
  const doubt = { subject: limitSubject(limit), kind: "inconclusive", cause: "no-result" } as const;
  if (incomparableMeasures(findings).some((measure) => measure === splitCostMetric(limit.figure)?.measure)) {
    const summary = `${limit.figure} has a limit, but the two builds count its measure differently`;
    return { ...doubt, summary, advice: "Remove the limit until the baseline counts it as the new build does." };
  }
  const summary = `${limit.figure} has a limit, but was not measured on both builds`;
  const advice = "Remove the limit if a build lacks its case or its measure. The heap needs `--enable-pprof`.";
  return { ...doubt, summary, advice };
}

function incomparableMeasures({ samples }: CostFindings): readonly CostMeasureName[] {
  return samples[0]?.incomparable ?? [];
}

function incomparableEvidence(measure: CostMeasureName): Evidence {
  const summary = `Left out what the two builds count differently: ${COST_MEASURES[measure].label}`;
  return { subject: "measures", kind: "warning", summary };
}

function skipEvidence({ samples, names }: CostFindings): readonly Evidence[] {
  const skips = samples.flatMap(({ skipped }) => skipped);
  return [...Map.groupBy(skips, ({ side, reason }) => `${names[side]} ${reason}`)].map(([reason, cases]) => {
    const { text, ...details } = listed(cases);
    return { subject: "cases", kind: "warning", summary: `Skipped ${text}: ${reason}`, ...details };
  });
}

function lackEvidence({ samples, names }: CostFindings): readonly Evidence[] {
  const bySides = Map.groupBy(COST_MEASURE_NAMES, (measure) => {
    const lacking = SIDES.filter((side) => samples.some(({ lacked }) => lacked[side].has(measure)));
    return lacking.length === SIDES.length ? "both" : lacking[0];
  });
  return [...bySides].flatMap(([side, measures]): readonly Evidence[] => {
    if (side === undefined) return [];
    const labels = measures.map((measure) => COST_MEASURES[measure].label).join(", ");
    const reason = side === "both" ? "neither build reports" : `${names[side]} does not report`;
    return [
      {
        subject: "measures",
        kind: "warning",
        summary: `Left out what ${reason}: ${labels}`,
        ...(side === "both" && REMARK),
      },
    ];
  });
}
