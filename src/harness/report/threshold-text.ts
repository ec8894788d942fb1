import type { ThresholdResult } from "../model/threshold.ts";
import { formatCount, formatFigure } from "./format.ts";

/** What was measured, and on how many samples: "41.2 ms (n = 12,034)"; or why there is no value. */
export function measuredText({ value, unit, samples, reason }: ThresholdResult): string {
  if (value === null || unit === null) return reason ?? "not measured";
  const measured = `${formatFigure({ value, unit })} (n = ${formatCount(samples)})`;
  return reason === undefined ? measured : `${measured}, but ${reason}`;
}
