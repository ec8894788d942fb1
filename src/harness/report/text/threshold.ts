/** Formats the measured value of a threshold. */

import { formatCount, formatInterval, formatMetric } from "../../model/format.ts";
import type { ThresholdResult } from "../../model/threshold.ts";

/** The value and its sample count, such as "41.2 ms (n = 12,034)", or the reason why there is no value. */
export function measuredText({ value, unit, samples, interval, reason }: ThresholdResult): string {
  if (value === null || unit === null) return reason ?? "not measured";
  if (unit === "count") return formatCount(value);
  const basis = interval ? `95 % interval ${formatInterval(interval, unit)}` : `n = ${formatCount(samples)}`;
  const measured = `${formatMetric({ value, unit })} (${basis})`;
  return reason === undefined ? measured : `${measured}, but ${reason}`;
}
