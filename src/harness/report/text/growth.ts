/** Formats a growth for the report and for warnings. */

import { MEASURES } from "../../metrics/measures.ts";
import { formatInterval, formatMetric } from "../../model/format.ts";
import type { Growth } from "../../model/growth.ts";
import { SLOPE_UNITS, type SlopeUnit } from "../../model/metric.ts";

export function growthTexts(growth: Growth): Readonly<Record<"slope" | "interval" | "from" | "to", string>> {
  const unit = MEASURES[growth.measure].unit as SlopeUnit;
  const level = (value: number): string => formatMetric({ value: Math.round(value), unit: SLOPE_UNITS[unit] });
  return {
    slope: formatMetric({ value: growth.perHour, unit }),
    interval: formatInterval(growth, unit),
    from: level(growth.from),
    to: level(growth.to),
  };
}
