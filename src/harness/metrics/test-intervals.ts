/** Holds a test's thresholds against the intervals that its faults have made, which no plan could list beforehand. */

import { HEALTHY, joinMetricName, OPEN_LOOP, splitMetricName, WHOLE_RUN } from "../model/metric.ts";
import type { Samples } from "../model/samples.ts";
import type { ThresholdResult } from "../model/threshold.ts";
import { listText } from "./thresholds.ts";

/**
 * Faults that overlap have an interval of their own, such as `a+b`. A threshold on `a` is therefore not met unless one
 * on the same measure covers that time too. A threshold on an interval that never began gets the names of the others.
 */
export function inTestIntervals(
  results: readonly ThresholdResult[],
  { stretches = [] }: Samples,
): readonly ThresholdResult[] {
  const limited = new Set(results.map(({ figure }) => figure));
  const names = [...stretches.map(({ name }) => name), HEALTHY, WHOLE_RUN];
  return results.map((result) => {
    const metric = splitMetricName(result.figure);
    if (metric === null || metric.where === OPEN_LOOP) return result;
    const { where } = metric;
    if (!names.includes(where))
      return { ...result, reason: `the test had no interval ${where}, only ${listText(names)}` };
    const unlimited = stretches
      .filter(({ faults }) => where.split("+").every((fault) => faults.includes(fault)))
      .map(({ name }) => joinMetricName({ ...metric, where: name }))
      .filter((figure) => !limited.has(figure));
    if (result.verdict !== "met" || unlimited.length === 0) return result;
    const reason = `another fault overlapped ${where}, and no threshold limits ${listText(unlimited)}`;
    return { ...result, verdict: "inconclusive", reason };
  });
}
