/** Selects and aggregates the metrics that a suite's history tracks of an entry. */
import { methodOf } from "../../metrics/method.ts";
import { withTimeouts } from "../../metrics/metrics.ts";
import { metricFields } from "../../model/qualifier-fields.ts";
import type { BaselineThreshold, SuiteMetric } from "../../model/suite-run.ts";
import type { Attempt } from "../attempt.ts";
import type { EntrySpec, PortableEntry } from "../entry.ts";
import type { RunReport } from "../run/child.ts";

const ON_BASELINE = /^\s*([^\s<>]+)\s*(<=|>=|<|>)\s*baseline\s*(?:([+-])\s*(\d+(?:\.\d+)?)\s*%\s*)?$/i;

/** The thresholds of one plan that refer to the baseline. */
export function baselineThresholds({ name, thresholds }: EntrySpec): readonly BaselineThreshold[] {
  return [...new Set(thresholds)].flatMap((text) => {
    const read = parseOnBaseline(text);
    return read === null ? [] : [{ plan: name, ...read }];
  });
}

/** The metrics of one plan that the history tracks: those that the suite lists, and those of baseline thresholds. */
export function trackedMetrics(entry: EntrySpec): readonly string[] {
  return [...new Set([...entry.metrics, ...baselineThresholds(entry).map(({ metric }) => metric)])];
}

export function parseOnBaseline(text: string): Omit<BaselineThreshold, "plan"> | null {
  const [, metric, comparison, sign, percent = "0"] = ON_BASELINE.exec(text) ?? [];
  const factor = 1 + (sign === "-" ? -Number(percent) : Number(percent)) / 100;
  if (metric === undefined || factor <= 0) return null;
  return { text: text.trim(), metric, comparison: comparison as BaselineThreshold["comparison"], factor };
}

/**
 * The tracked metrics that the run measured. Latencies include timeouts: otherwise a build whose slowest requests hang
 * would look faster than its baseline.
 */
export function trackedValues(
  entry: PortableEntry,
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
