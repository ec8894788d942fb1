/** The metrics of one run of a pair, which `compare` and `bisect` share. */

import { planMetrics, unitOf } from "../../metrics/known.ts";
import { measureOf } from "../../metrics/measures.ts";
import { metricOf, metricsOf, withTimeouts } from "../../metrics/metrics.ts";
import { evaluateRunThresholds, readThresholds } from "../../metrics/thresholds.ts";
import { floorOf } from "../../metrics/trends/trends.ts";
import type { Metric } from "../../model/metric.ts";
import type { Phase, Plan } from "../../model/plan.ts";
import { metricFields } from "../../model/qualifier-fields.ts";
import type { Threshold, ThresholdResult } from "../../model/threshold.ts";
import type { BenchResult } from "./bench.ts";
import { capacityMetric, comparedMetrics, comparedName } from "./limits.ts";
import { metricScopeOf, pairPlan } from "./load.ts";

/** The metrics of the compared phase, with timeouts in their latencies, and its capacity. None if no load ran. */
export function pairedMetrics(run: BenchResult, plan: Plan, phase: Phase): readonly Metric[] {
  const { samples, capacityPerSecond, capacityQualifiers } = run;
  if (samples === null) return [];
  const capacity = metricOf(capacityMetric(phase), capacityPerSecond, 1);
  return [
    ...withTimeouts(metricsOf(samples, { staleness: [] }), samples, plan).map(withOutageFloor),
    { ...capacity, ...metricFields(capacityQualifiers) },
  ];
}

/** A build without any outage has no ratio to one that has, so its value is raised to the measure's floor. */
function withOutageFloor(metric: Metric): Metric {
  if (!measureOf(metric.name)?.isOutage) return metric;
  return { ...metric, value: Math.max(metric.value, floorOf(metric)) };
}

/** Evaluates thresholds on one of B's runs. None if no load ran. */
export function evaluatePairedThresholds(
  thresholds: readonly Threshold[],
  { samples, staleness = [] }: BenchResult,
  phase: Phase,
): readonly ThresholdResult[] {
  if (samples === null) return [];
  // The compared phase is the only open loop, and keeps its name under a kept delay.
  const window = metricScopeOf(phase);
  const stretchStaleness = staleness.map((reads) => ({ ...reads, window }));
  return evaluateRunThresholds(thresholds, samples, { staleness, stretchStaleness });
}

/**
 * Parses the thresholds on B's runs, whose measured phase lasts at most `durationMs`. One that no such run can decide
 * is an error, because the comparison could never pass.
 */
export function readPairedThresholds(
  texts: readonly string[],
  plan: Plan,
  phase: Phase,
  durationMs: number,
): { readonly thresholds: readonly Threshold[]; readonly errors: readonly { readonly message: string }[] } {
  // Kept delays do not change the names of the metrics.
  const paired = pairPlan({ ...plan, faults: [] }, phase, 1, durationMs);
  const phases = paired.phases.map((each) => ({ ...each, measured: each.loop.kind === "open" }));
  const { thresholds: written, errors } = readThresholds({ ...paired, phases, thresholds: texts });
  const thresholds = written.map((threshold) => ({ ...threshold, figure: comparedName(threshold.figure, phase) }));
  const measured = comparedMetrics(plan, { ...phase, durationMs }, planMetrics);
  const undecidable = thresholds
    .filter(({ figure }) => unitOf(figure, measured) === undefined)
    .map(({ figure }) => ({ message: `a comparison does not measure ${figure}; put this threshold on a run` }));
  return { thresholds, errors: [...errors, ...undecidable] };
}
