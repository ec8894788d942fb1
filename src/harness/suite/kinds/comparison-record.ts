/** What a suite keeps of a comparison's result. */

import type { Comparison } from "../../bench/compare/comparison.ts";
import { changeRecord, stepFields } from "../../bench/compare/record.ts";
import { costRecord, costResults } from "../../bench/costs/results.ts";
import { costMeasureOf } from "../../metrics/cost-measures.ts";
import { hasCostMoved } from "../../metrics/trends/cost-changes.ts";
import {
  COST_MEASURE_NAMES,
  COSTS_REVISION,
  type CostCase,
  type CostSettings,
  casesOf,
  costMetricName,
  revisionOfCase,
  splitCostMetric,
} from "../../model/costs.ts";
import type { CaseRatios, EntryComparison, PairedChange } from "../../model/suite-run.ts";

/** The precision of stored ratios. More would be noise, because even the steadiest costs vary by a few percent. */
const RATIO_DIGITS = 3;

/**
 * `settings` are the plan's `costs`. Costs that simply passed are stored as bare ratios, because full records would add
 * over 200 kB to the history each night.
 */
export function comparisonRecord(
  comparison: Pick<Comparison, "a" | "judged" | "pairs" | "diagnosis" | "fullBudgetMs">,
  settings?: CostSettings,
): EntryComparison {
  const { a, judged, pairs } = comparison;
  const pinned = { target: a.target, build: a.build };
  const common = { pinned, ...stepFields(comparison), ...slowerFunctionField(comparison) };
  if (settings === undefined) return { ...common, changes: judged.map(changeRecord) };
  const changes = costResults({ judged, pairs }).map(costRecord);
  const plain = new Map(changes.filter(isPlainPass).map((change) => [change.metric, change]));
  return {
    ...common,
    changes: changes.filter(({ metric }) => !plain.has(metric)),
    costs: Object.fromEntries(casesOf(settings).map((costCase) => [costCase.name, caseRecord(costCase, plain)])),
    costsRevision: COSTS_REVISION,
  };
}

function slowerFunctionField({ diagnosis }: Pick<Comparison, "diagnosis">): Pick<EntryComparison, "slowerFunction"> {
  const [first] = (diagnosis?.profile ?? diagnosis?.server?.profile)?.functions ?? [];
  if (first === undefined || first.bNs <= first.aNs) return {};
  const { name, place, caller, aNs, bNs } = first;
  return { slowerFunction: { name, place, caller, aNs, bNs } };
}

function isPlainPass(change: PairedChange): boolean {
  const parts = splitCostMetric(change.metric);
  const hasDefaultLimit = parts !== null && change.limit.factor === costMeasureOf(parts).factor;
  return hasDefaultLimit && change.status === "PASS" && !hasCostMoved(change);
}

function caseRecord(costCase: CostCase, changes: ReadonlyMap<string, PairedChange>): CaseRatios {
  const own = COST_MEASURE_NAMES.flatMap((measure) => {
    const change = changes.get(costMetricName(costCase, measure));
    return change === undefined ? [] : { ...change, measure };
  });
  const pairs = Math.max(1, ...own.map((change) => change.pairs));
  const revision = revisionOfCase(costCase);
  return {
    ratios: Object.fromEntries(
      own.map(({ measure, change }) => [measure, Number((1 + change).toPrecision(RATIO_DIGITS))]),
    ),
    ...(pairs > 1 && { pairs }),
    ...(revision !== COSTS_REVISION && { revision }),
  };
}
