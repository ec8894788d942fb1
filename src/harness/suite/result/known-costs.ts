/**
 * The entries of `known` that accept a cost up to a stated factor. That factor becomes the comparison's limit, so a
 * larger increase is decided by the usual rules, and no case is repeated for a cost that is well within it.
 */
import { assert } from "../../../base/assert.ts";
import { type CostLimit, parseCostLimit } from "../../bench/costs/limits.ts";
import { acceptingFactor, costMeasureOf, isWellWithin } from "../../metrics/cost-measures.ts";
import { splitCostMetric } from "../../model/costs.ts";
import { capitalize } from "../../model/format.ts";
import { LIMIT_MAX } from "../../model/limit.ts";
import type { Evidence } from "../../model/outcome.ts";
import { limitSubject } from "../../model/suite-run.ts";
import { costSentence } from "../../report/text/cost.ts";
import { LISTED_COSTS_MAX } from "../../report/text/cost-changes.ts";
import type { Attempt } from "../attempt.ts";
import type { Entry } from "../entry.ts";
import type { KnownFailure } from "../suite.ts";
import { asKnown, knownOf } from "./known.ts";

/** The entry with its limits raised to those in `known`. None is lowered, and of several the widest counts. */
export function withKnownLimits(entry: Entry, known: readonly KnownFailure[]): Entry {
  const accepted = knownOf(known, { plan: entry.name, target: entry.target }).flatMap(({ limit }) => limit ?? []);
  if (entry.kind !== "compare" || accepted.length === 0) return entry;
  const limits = new Map(entry.limits.map(validLimit).map((limit) => [limit.figure, limit]));
  for (const limit of accepted.map(validLimit)) {
    const present = limits.get(limit.figure)?.factor ?? defaultFactor(limit);
    if (limit.factor > present) limits.set(limit.figure, limit);
  }
  return { ...entry, limits: [...limits.values()].map(({ text }) => text) };
}

/** A known failure for each cost that has risen, but has passed the limit of one of the `entries`. */
export function knownCostEvidence({ comparison }: Attempt, entries: readonly KnownFailure[]): readonly Evidence[] {
  return (comparison?.changes ?? []).flatMap(({ metric, change, bound, limit: { text }, status }) => {
    const matches = entries.filter(({ limit }) => limit === text);
    if (matches.length === 0 || status !== "PASS") return [];
    const limit = validLimit(text);
    // Do not report a small change as known: once the previous build has the same cost, the ratio is only noise.
    if (isWellWithin(1 + change, Math.min(limit.factor, defaultFactor(limit)))) return [];
    const summary = `${capitalize(costSentence(metric, 1 + change, bound))}, and may reach ${limit.factor} times`;
    return asKnown({ subject: limitSubject(limit), kind: "regression", summary }, matches);
  });
}

/**
 * The limits that would accept the failed cases of a comparison of costs. They include the undecided measures of those
 * cases, which would block the next run. A build that is slower in general gets none, because it needs a new previous
 * build.
 */
export function acceptingLimits({ comparison }: Attempt): readonly string[] {
  const exceeded = (comparison?.changes ?? []).flatMap((change) => {
    const parts = splitCostMetric(change.metric);
    return parts === null || change.status === "PASS" ? [] : { ...change, ...parts };
  });
  const failedCases = new Set(exceeded.filter(({ status }) => status === "FAIL").map(({ costCase }) => costCase));
  if (failedCases.size > LISTED_COSTS_MAX) return [];
  return exceeded
    .filter(({ costCase, change }) => failedCases.has(costCase) && 1 + change < LIMIT_MAX.factor)
    .map((cost) => `${cost.metric} ${acceptingFactor(cost, 1 + cost.change, cost.bound)}x`);
}

function validLimit(text: string): CostLimit {
  const limit = parseCostLimit(text);
  assert(typeof limit !== "string", "a suite's limits have been validated", { text });
  return limit;
}

function defaultFactor({ figure }: CostLimit): number {
  const parts = splitCostMetric(figure);
  assert(parts !== null, "the limit is on a cost", { figure });
  return costMeasureOf(parts).factor;
}
