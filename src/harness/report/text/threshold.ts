/** Formats the measured value of a threshold. */

import { measureOf } from "../../metrics/measures.ts";
import { formatCount, formatInterval, formatMetric } from "../../model/format.ts";
import type { Qualifier } from "../../model/qualifiers.ts";
import type { ThresholdResult } from "../../model/threshold.ts";
import { metricPhrase } from "./metric-change.ts";

/** The value and its sample count, such as "41.2 ms (n = 12,034)", or the reason why there is no value. */
export function measuredText({ value, unit, samples, interval, reason }: ThresholdResult): string {
  if (value === null || unit === null) return reason ?? "not measured";
  const basis = interval ? `95 % interval ${formatInterval(interval, unit)}` : `n = ${formatCount(samples)}`;
  const measured = unit === "count" ? formatCount(value) : `${formatMetric({ value, unit })} (${basis})`;
  return reason === undefined ? measured : `${measured}, but ${reason}`;
}

/** The qualifiers of the threshold's metric, unless there is no value to qualify, followed by the result's own. */
export function allQualifiers(result: ThresholdResult, ofMetric: readonly Qualifier[] = []): readonly Qualifier[] {
  return [...(result.value === null ? [] : ofMetric), ...(result.qualifiers ?? [])];
}

const COMPARISONS = { "<": "below", "<=": "at most", ">": "above", ">=": "at least" } as const;
const UNREACHED = "the run did not reach that interval, or had no such requests in it";

/** For example 'The p99 put latency in steady was 61.2 ms (n = 1,429); it must be below 50.0 ms.' */
export function thresholdSentence(result: ThresholdResult): string {
  const { figure, comparison, limit, value, reason, verdict } = result;
  const unit = result.unit ?? measureOf(figure)?.unit ?? "count";
  const metric = `The ${unit === "count" ? "number of " : ""}${metricPhrase(figure)}`;
  const bound = `${COMPARISONS[comparison]} ${formatMetric({ value: limit, unit })}`;
  if (value !== null) return `${metric} was ${measuredText(result)}; it must be ${bound}.`;
  if (verdict !== "inconclusive") return `${metric} must be ${bound}, ${verdict === "met" ? "and" : "but"} ${reason}.`;
  return `${metric} must be ${bound}, but was not measured: ${reason ?? measureOf(figure)?.ifUnmeasured ?? UNREACHED}.`;
}
