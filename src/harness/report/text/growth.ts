/** Formats a growth for the report, the terminal and warnings. */

import { MEASURES } from "../../metrics/measures.ts";
import { formatInterval, formatMetric } from "../../model/format.ts";
import { GROWTH_MEASURES, type Growth } from "../../model/growth.ts";
import { SLOPE_UNITS, type SlopeUnit } from "../../model/metric.ts";
import type { Samples } from "../../model/samples.ts";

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

/** For each quantity, the member that a threshold would limit: "memory +12.0 MB/h on n2". Empty for a short run. */
export function steepestGrowthTexts({ growth = [] }: Samples): readonly string[] {
  return GROWTH_MEASURES.flatMap((measure) => {
    const fits = growth.filter((fit) => fit.measure === measure && fit.member !== null);
    const [steepest] = fits.sort((a, b) => b.perHour - a.perHour);
    if (steepest === undefined) return [];
    const { label, shortLabel = label } = MEASURES[measure];
    if (fits.every(({ low, high }) => low === 0 && high === 0)) return `${shortLabel} constant`;
    const doubt = steepest.low <= 0 && steepest.high >= 0 ? " (within noise)" : "";
    return `${shortLabel} ${growthTexts(steepest).slope} on ${steepest.member}${doubt}`;
  });
}
