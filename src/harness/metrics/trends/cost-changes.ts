/** Reads the costs in a suite's history, which keeps only a ratio for each of the hundreds that have not moved. */
import { splitCostMetric } from "../../model/costs.ts";
import type { EntryComparison, PairedChange } from "../../model/suite-run.ts";
import { COST_MEASURES, costMeasureOf } from "../cost-measures.ts";

/** Whether a cost has improved, or has exceeded its limit. An excess that only one pair has shown may be noise. */
export function hasCostMoved({ metric, status, pairs, change, limit, isImprovement }: PairedChange): boolean {
  if (status === "FAIL" || isImprovement === true || (pairs > 1 && change > limit.share)) return true;
  // A cost beyond its default limit has also moved. If a raised limit lets it pass, it may get no second pair.
  const parts = splitCostMetric(metric);
  return status === "PASS" && parts !== null && 1 + change > costMeasureOf(parts).factor;
}

/** The names of the costs that have moved in any of the comparisons. Only these are followed over suite runs. */
export function movedCosts(comparisons: readonly EntryComparison[]): readonly string[] {
  const moved = comparisons.flatMap(({ costs, changes }) => (costs === undefined ? [] : changes.filter(hasCostMoved)));
  return [...new Set(moved.map(({ metric }) => metric))];
}

/** The comparison's `changes`, and one for each of the costs `metrics` of which it has kept only the ratio. */
export function changesWith(comparison: EntryComparison, metrics: readonly string[]): readonly PairedChange[] {
  const { changes, costs, costsRevision } = comparison;
  if (costs === undefined) return changes;
  const unmoved = metrics.flatMap((metric): readonly PairedChange[] => {
    const parts = splitCostMetric(metric);
    if (parts === null) return [];
    const ofCase = costs[parts.costCase.name];
    const ratio = ofCase?.ratios[parts.measure];
    if (ratio === undefined) return [];
    // Under the first revision of the method, every case had the default limit of its measure.
    const { unit, factor } = costsRevision === undefined ? COST_MEASURES[parts.measure] : costMeasureOf(parts);
    const limit = { text: `${metric} ${factor}x`, share: factor - 1, factor, required: true };
    const pairs = ofCase?.pairs ?? 1;
    return [{ metric, unit, pairs, change: ratio - 1, low: null, high: null, limit, status: "PASS" }];
  });
  return [...changes, ...unmoved];
}

/** Whether `metric` is a cost whose case the comparison's plan has, even if it was skipped or never reached. */
export function isPlannedCost({ costs }: EntryComparison, metric: string): boolean {
  const parts = splitCostMetric(metric);
  return parts !== null && costs?.[parts.costCase.name] !== undefined;
}

/** The revision of the method that measured a cost. Undefined for the first one, and for any other metric. */
export function costRevision({ costs, costsRevision }: EntryComparison, metric: string): number | undefined {
  const parts = splitCostMetric(metric);
  return parts === null ? undefined : (costs?.[parts.costCase.name]?.revision ?? costsRevision);
}
