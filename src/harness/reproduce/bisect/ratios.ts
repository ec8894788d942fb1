/** The statistics of a metric's bisection, in which each build is measured in pairs with the good end. */

import { evaluateLimits, isLarge } from "../../bench/compare/changes.ts";
import type { Limit, Pair } from "../../bench/compare/comparison.ts";
import { plannedLooks } from "../../bench/compare/schedule.ts";
import { decideCost } from "../../bench/costs/verdict.ts";
import { isErratic } from "../../metrics/cost-measures.ts";
import { splitCostMetric } from "../../model/costs.ts";
import { median } from "../../stats/median.ts";
import type { Observation } from "./record.ts";
import type { Symptom } from "./symptom.ts";

const LOOKS = plannedLooks(Infinity);

/** Whether the bad end's pairs exceed the limit, as `compare` would decide it with an unlimited budget. */
export function differenceOf(badEnd: readonly Observation[], limit: Limit): Symptom["difference"] {
  const pairs = measured(badEnd).map(
    ({ a, b }): Pair => ({ first: "a", seed: 0, a: { [limit.figure]: a }, b: { [limit.figure]: b } }),
  );
  // The search may add pairs later, which must not reopen the decision.
  for (let count = 1; count <= pairs.length; count++) {
    if (isLarge(pairs.slice(0, count), limit)) return "accepted";
    if (!LOOKS.includes(count)) continue;
    const [result] = evaluateLimits(pairs.slice(0, count), [limit], new Map(), LOOKS.length);
    if (result?.decision === "fail") return "accepted";
    if (result?.decision === "pass" || count === LOOKS.at(-1)) return "absent";
  }
  return "open";
}

/** Like `differenceOf`, by the rule for a cost. */
export function costDifferenceOf(badEnd: readonly Observation[], { figure, share }: Limit): Symptom["difference"] {
  const cost = splitCostMetric(figure);
  const ratios = measured(badEnd).map(({ a, b }) => b / a);
  for (let count = 1; count <= ratios.length; count++) {
    const decision = decideCost(ratios.slice(0, count), 1 + share, cost !== null && isErratic(cost.measure));
    if (decision !== "inconclusive") return decision === "fail" ? "accepted" : "absent";
  }
  return "open";
}

/**
 * How many of a build's pairs are nearer to the bad end than to the good one. Like a sign test, this gives an outlier
 * no more weight than any other pair.
 */
export function countRegressed(observations: readonly Observation[], badEnd: readonly Observation[]): number {
  return logRatios(observations).filter((log) => log / medianLogRatio(badEnd) > 0.5).length;
}

/** The logarithm of a build's value relative to that of the good end. 0 if it has no pair. */
export function medianLogRatio(observations: readonly Observation[]): number {
  const logs = logRatios(observations);
  return logs.length === 0 ? 0 : median(logs);
}

export function measured(observations: readonly Observation[]): readonly Extract<Observation, { kind: "measured" }>[] {
  return observations.filter((observation) => observation.kind === "measured");
}

function logRatios(observations: readonly Observation[]): readonly number[] {
  return measured(observations).map(({ a, b }) => Math.log(b / a));
}
