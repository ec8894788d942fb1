/** Formats the measured value of a threshold. */

import { formatCount, formatMetric } from "../../model/format.ts";
import type { ThresholdResult } from "../../model/threshold.ts";

/** The value and its sample count, such as "41.2 ms (n = 12,034)", or the reason why there is no value. */
export function measuredText({ value, unit, samples, reason }: ThresholdResult): string {
  if (value === null || unit === null) return reason ?? "not measured";
  if (unit === "count") return formatCount(value);
  const measured = `${formatMetric({ value, unit })} (n = ${formatCount(samples)})`;
  return reason === undefined ? measured : `${measured}, but ${reason}`;
}
