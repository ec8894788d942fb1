/** The limits of a comparison of costs: one factor for each case and measure. */
import { nearest } from "../../../base/nearest.ts";
import { costMeasureOf } from "../../metrics/cost-measures.ts";
import { type CostSettings, casesOf, costMetricName, DEFAULT_COSTS, splitCostMetric } from "../../model/costs.ts";
import { LIMIT_MAX } from "../../model/limit.ts";
import type { Limit } from "../compare/comparison.ts";
import { LIMIT_FORM, type ReadLimits } from "../compare/limits.ts";
import { measuresOfCase } from "./cases/catalogue.ts";

export type CostLimit = Limit & { readonly factor: number };

/** Even the steadiest measures differ by a few percent between two runs of one build. */
const FACTOR_MIN = 1.1;

/** A limit on every metric of the plan's cases: the `explicit` one, or else the measure's default. */
export function withDefaultCostLimits(settings: CostSettings, explicit: readonly Limit[]): readonly Limit[] {
  return casesOf(settings).flatMap((costCase) =>
    measuresOfCase(costCase).map((measure) => {
      const metric = costMetricName(costCase, measure);
      const { factor } = costMeasureOf({ costCase, measure });
      return explicit.find(({ figure }) => figure === metric) ?? limitOf(metric, factor);
    }),
  );
}

/** Parses limits such as "cost.keepalive.cpu 3x" or "cost.put.wal-bytes +10%", on the cases of `settings`. */
export function readCostLimits(texts: readonly string[], settings: CostSettings = DEFAULT_COSTS): ReadLimits {
  const measured = withDefaultCostLimits(settings, []).map(({ figure }) => figure);
  const limits: Limit[] = [];
  const errors: ReadLimits["errors"][number][] = [];
  for (const [index, text] of texts.entries()) {
    const limit = parseCostLimit(text);
    if (typeof limit === "string") errors.push({ index, message: limit });
    else if (!measured.includes(limit.figure))
      errors.push({ index, message: `${limit.figure} is not measured, because costs.cases leaves out its case` });
    else if (limits.some(({ figure }) => figure === limit.figure))
      errors.push({ index, message: `${limit.figure} has two limits` });
    else limits.push(limit);
  }
  return { limits, errors };
}

/** Returns a string on error. */
export function parseCostLimit(text: string): CostLimit | string {
  const known = withDefaultCostLimits(DEFAULT_COSTS, []).map(({ figure }) => figure);
  const [, metric, sign, amount, suffix] = LIMIT_FORM.exec(text) ?? [];
  if (metric === undefined) return `"${text}" is not a limit; expected, for example, 'cost.keepalive.cpu 3x'`;
  if (!known.includes(metric)) {
    const { costCase } = splitCostMetric(metric) ?? {};
    if (costCase !== undefined)
      return `this plan has no metric "${metric}"; the measures of ${costCase.name} are ${measuresOfCase(costCase).join(", ")}`;
    const close = nearest(metric, known);
    return `this plan has no metric "${metric}"; ${close === null ? "expected cost.CASE.MEASURE" : `did you mean ${close}?`}`;
  }
  const factor = suffix === "x" ? Number(amount) : (100 + Number(amount)) / 100;
  if (sign === "-" || factor < FACTOR_MIN || factor > LIMIT_MAX.factor)
    return `${metric}: the limit must be from ${FACTOR_MIN}x to ${LIMIT_MAX.factor}x`;
  return { ...limitOf(metric, factor), text: text.trim() };
}

function limitOf(figure: string, factor: number): CostLimit {
  return { text: `${figure} ${factor}x`, figure, share: factor - 1, factor, required: true };
}
