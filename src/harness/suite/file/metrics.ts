/** Selects and aggregates the metrics that a suite's history tracks. */

import { methodOf } from "../../metrics/method.ts";
import { withTimeouts } from "../../metrics/metrics.ts";
import { metricFields } from "../../model/released.ts";
import type { SuiteMetric } from "../../model/suite-run.ts";
import type { Attempt } from "../attempt.ts";
import type { RunReport } from "../run/child.ts";
import { type PlanSettings, plansOf, type SuitePlan } from "../suite.ts";
import { recipientsAmong, trackedMetrics } from "./thresholds.ts";

/** Adds each of the suite's metrics to the own lists of the `plans` entries that have it. */
export function withSuiteMetrics(entries: readonly SuitePlan[], ofSuite: readonly string[]): readonly SuitePlan[] {
  const eligible = entries.filter(({ part }) => part === "plans");
  const recipients = ofSuite.map((name) =>
    recipientsAmong(eligible, name, (entry, listMetrics) => plansOf(entry).some((plan) => listMetrics(plan).has(name))),
  );
  return entries.map((entry) => {
    const added = ofSuite.filter((_, index) => recipients[index]?.includes(entry));
    return { ...entry, metrics: [...new Set([...entry.metrics, ...added])] };
  });
}

/**
 * The tracked metrics that the run measured. Latencies include timeouts: otherwise a build whose slowest requests hang
 * would look faster than its baseline.
 */
export function trackedValues(
  entry: PlanSettings,
  { figures, samples }: Pick<RunReport, "figures" | "samples">,
): readonly SuiteMetric[] {
  const names = trackedMetrics(entry);
  return withTimeouts(figures, samples, entry.plan)
    .filter(({ name }) => names.includes(name))
    .map(({ name, value, unit, better, qualifiers }) => ({
      name,
      value,
      unit,
      better,
      ...methodOf(name, { plan: entry.plan, samples }),
      ...metricFields(qualifiers),
    }));
}

/**
 * The median of each metric over several runs of one plan. With an even count, it is the better of the two middle
 * values.
 */
export function medianMetrics(ended: readonly Pick<Attempt, "figures">[]): readonly SuiteMetric[] {
  const byName = new Map<string, SuiteMetric[]>();
  for (const metric of ended.flatMap(({ figures }) => figures))
    byName.set(metric.name, [...(byName.get(metric.name) ?? []), metric]);
  return [...byName.values()].map((same) => {
    const sorted = same.sort((a, b) => (a.better === "lower" ? a.value - b.value : b.value - a.value));
    return sorted[Math.floor((sorted.length - 1) / 2)] as SuiteMetric;
  });
}
