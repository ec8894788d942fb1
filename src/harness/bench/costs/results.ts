/** The result of each limit on a cost, as it is stored and as it is shown. */
import { assert } from "../../../base/assert.ts";
import { COST_MEASURES, isErratic } from "../../metrics/cost-measures.ts";
import { type CostMetric, type RatioBound, splitCostMetric } from "../../model/costs.ts";
import { formatMetric } from "../../model/format.ts";
import type { PairedChange } from "../../model/suite-run.ts";
import { costSentence } from "../../report/text/cost.ts";
import { median } from "../../stats/median.ts";
import { changeOf, UNTESTED_TAILS } from "../compare/changes.ts";
import type { Comparison, Limit, LimitResult, Pair } from "../compare/comparison.ts";
import { changeRecord } from "../compare/record.ts";
import { type Both, eachSide, SIDES } from "./sides.ts";
import { decideCost, decideImprovement, ratiosOf } from "./verdict.ts";

export interface CostResult extends LimitResult, CostMetric {
  /** The median of B's values over A's. */
  readonly ratio: number;
  readonly factor: number;
  /** Whether a build's value was at the floor in most pairs, so that it is only an upper bound. */
  readonly isFloor: Both<boolean>;
  /** Set if only one of the values was at the floor. */
  readonly bound: RatioBound | undefined;
  readonly isImprovement: boolean;
}

function partsOf({ figure, factor }: Limit): CostMetric & Pick<CostResult, "factor"> {
  const parts = splitCostMetric(figure);
  assert(parts !== null && factor !== undefined, "the limit is a factor on a cost");
  return { ...parts, factor };
}

/** The final decision on each limit whose metric was measured. A limit passes if no pair has exceeded it. */
export function evaluateCosts(pairs: readonly Pair[], limits: readonly Limit[]): readonly LimitResult[] {
  return limits.flatMap((limit) => {
    const { measure, factor } = partsOf(limit);
    const ratios = ratiosOf(pairs, limit.figure);
    if (ratios.length === 0) return [];
    const pairsBeyond = ratios.filter((ratio) => ratio > factor).length;
    return {
      ...changeOf(pairs, limit.figure, COST_MEASURES[measure].unit, UNTESTED_TAILS),
      ...medianPair(pairs, limit.figure),
      // With so few pairs, one outlier would move the Hodges-Lehmann estimate.
      median: Math.expm1(median(ratios.map(Math.log))),
      limit,
      decision: pairsBeyond === 0 ? "pass" : decideCost(ratios, factor, isErratic(measure)),
      large: false,
      pairsBeyond,
      pairsNeeded: null,
    };
  });
}

/**
 * The values of the pair with the median ratio, or the geometric means of the two middle pairs. Each build's own median
 * could come from a different pair, and would then contradict the ratio.
 */
function medianPair(pairs: readonly Pair[], metric: string): Both<number> {
  const sorted = pairs
    .map((pair) => eachSide((side) => pair[side][metric] ?? 0))
    .filter(({ a, b }) => a > 0 && b > 0)
    .sort((one, other) => one.b / one.a - other.b / other.a);
  const middle = (sorted.length - 1) / 2;
  const lower = sorted[Math.floor(middle)];
  const upper = sorted[Math.ceil(middle)];
  assert(lower !== undefined && upper !== undefined, "a pair has measured the cost", { metric });
  return eachSide((side) => Math.sqrt(lower[side] * upper[side]));
}

export function costResults({ judged, pairs }: Pick<Comparison, "judged" | "pairs">): readonly CostResult[] {
  return judged.map((result) => {
    const { figure } = result;
    const withFloor = pairs.filter(({ floors }) => floors?.[figure] !== undefined);
    const isFloor = eachSide(
      (side) => withFloor.filter((pair) => pair[side][figure] === pair.floors?.[figure]).length > result.pairs / 2,
    );
    const parts = partsOf(result.limit);
    const isImprovement =
      decideImprovement(ratiosOf(pairs, figure), parts.factor, isErratic(parts.measure)) === "confirmed";
    return { ...result, ...parts, ratio: 1 + result.median, isFloor, bound: boundOf(isFloor), isImprovement };
  });
}

export function costRecord(result: CostResult): PairedChange {
  const { bound, isImprovement } = result;
  return { ...changeRecord(result), ...(bound !== undefined && { bound }), ...(isImprovement && { isImprovement }) };
}

function boundOf(isFloor: Both<boolean>): RatioBound | undefined {
  if (isFloor.a === isFloor.b) return undefined;
  return isFloor.a ? "lower" : "upper";
}

/** Failures first. Then the case that rose the most, and within a case its CPU, which explains the other measures. */
export function byImportance(results: readonly CostResult[]): readonly CostResult[] {
  return (["fail", "inconclusive", "pass"] as const).flatMap((decision) => {
    const byRatio = results.filter((one) => one.decision === decision).sort((a, b) => b.ratio - a.ratio);
    return [...Map.groupBy(byRatio, ({ costCase }) => costCase).values()].flatMap((ofCase) =>
      ofCase.toSorted((a, b) => Number(b.measure === "cpu") - Number(a.measure === "cpu")),
    );
  });
}

export function sentenceOf({ figure, ratio, bound }: CostResult): string {
  return costSentence(figure, ratio, bound);
}

/** A's value and B's. A floor is a constant of the measurement, so it is shown as a bound. */
export function shownValues(result: CostResult): readonly string[] {
  return SIDES.map((side) => {
    const value = Number(result[side].toPrecision(3));
    return `${result.isFloor[side] ? "≤ " : ""}${formatMetric({ value, unit: result.unit })}`;
  });
}
