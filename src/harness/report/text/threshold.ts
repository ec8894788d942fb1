/** Formats the measured value of a threshold. */

import { formatCount, formatDuration, formatInterval, formatMetric } from "../../model/format.ts";
import type { ThresholdResult } from "../../model/threshold.ts";

/** The value and its sample count, such as "41.2 ms (n = 12,034)", or the reason why there is no value. */
export function measuredText({ value, unit, samples, interval, reason }: ThresholdResult): string {
  if (value === null || unit === null) return reason ?? "not measured";
  if (unit === "count") return formatCount(value);
  const basis = interval ? `95 % interval ${formatInterval(interval, unit)}` : `n = ${formatCount(samples)}`;
  const measured = `${formatMetric({ value, unit })} (${basis})`;
  return reason === undefined ? measured : `${measured}, but ${reason}`;
}

/** What a reader must know of the value: which part of its phase it covers, and its `caveat`. Each follows a "; ". */
export function remarksText({ partial, value }: ThresholdResult, caveat?: string): string {
  const ofValue = caveat === undefined || value === null ? "" : `; ${caveat}`;
  if (partial === undefined) return ofValue;
  const part = `${formatDuration(partial.coveredNs)} of its phase's ${formatDuration(partial.phaseNs)}`;
  return `${ofValue}; it covers only the first ${part}, up to the first fault: for more, use ${partial.instead}`;
}
