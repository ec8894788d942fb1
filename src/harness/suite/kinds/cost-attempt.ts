/** Shortens a comparison of costs for a suite: a build that is slower in general fails hundreds of its limits. */
import type { Comparison } from "../../bench/compare/comparison.ts";
import { caseSubject } from "../../bench/costs/problems.ts";
import { COST_CASES, splitCostMetric } from "../../model/costs.ts";
import { plural } from "../../model/format.ts";
import { type Evidence, withDetails } from "../../model/outcome.ts";
import { limitSubject } from "../../model/suite-run.ts";
import { LISTED_COSTS_MAX, repeatingCase } from "../../report/text/cost-changes.ts";
import type { Attempt } from "../attempt.ts";

/** Keeps the evidence of the most important limits, and makes the command repeat only the case that has failed. */
export function briefCostAttempt(
  attempt: Attempt,
  { judged, outcome }: Pick<Comparison, "judged" | "outcome">,
): Attempt {
  const casesByLimit = new Map(
    judged.map(({ limit, figure }) => [limitSubject(limit), splitCostMetric(figure)?.costCase]),
  );
  const [reason] = outcome.status === "FAIL" ? outcome.reasons : [];
  const failed =
    reason && (casesByLimit.get(reason.subject) ?? COST_CASES.find((one) => caseSubject(one) === reason.subject));
  // What was waived stays, because every output counts it.
  const ofLimits = attempt.evidence.filter(({ subject, kind }) => casesByLimit.has(subject) && kind !== "warning");
  const others = attempt.evidence.filter((evidence) => !ofLimits.includes(evidence));
  return {
    ...attempt,
    command: repeatingCase(attempt.command, failed),
    evidence: [...others, ...[...Map.groupBy(ofLimits, ({ kind }) => kind).values()].flatMap(firstCosts)],
  };
}

/**
 * Truncates the evidence, and notes how much is omitted. All of it must be of one kind, or the outcome could change.
 */
export function firstCosts(evidence: readonly Evidence[]): readonly Evidence[] {
  const listed = evidence.slice(0, LISTED_COSTS_MAX);
  const omitted = evidence.length - listed.length;
  if (omitted === 0) return evidence;
  return listed.with(-1, withDetails(listed.at(-1) as Evidence, [`likewise: ${plural(omitted, "more cost")}`]));
}
