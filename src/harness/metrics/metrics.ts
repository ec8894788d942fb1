/** Turns a run's samples into a flat list of metrics named SUBJECT.INTERVAL.MEASURE. */

import { assert } from "../../base/assert.ts";
import { joinMetricName, type Metric } from "../model/metric.ts";
import type { Plan } from "../model/plan.ts";
import { metricFields } from "../model/qualifier-fields.ts";
import type { Qualifier } from "../model/qualifiers.ts";
import type { Samples } from "../model/samples.ts";
import { isLowerBound } from "./lower-bounds.ts";
import type { Measure } from "./measure.ts";
import { measureOf, measuresOf } from "./measures.ts";
import { type Scope, type Staleness, scopesOf } from "./scopes.ts";
import { timeoutNsOf } from "./timeouts.ts";

/**
 * Every metric of a run. Those that were not measured or have too few samples are omitted. Latencies cover successful
 * requests, so runs are compared only after `withTimeouts`.
 */
export function metricsOf(samples: Samples, verdict: Staleness): readonly Metric[] {
  return scopesOf(samples, verdict).flatMap((scope) => metricsIn(scope));
}

/**
 * A run's `metrics` as they are compared with those of other runs: in each latency, a timeout counts as a request that
 * took the plan's deadline. This adds the latencies that have enough samples only with their timeouts.
 */
export function withTimeouts(
  metrics: readonly Metric[],
  samples: Samples,
  plan: Pick<Plan, "clients" | "keys">,
): readonly Metric[] {
  const corrected = scopesOf(samples)
    .filter(({ population }) => (population?.timeouts ?? 0) > 0)
    .flatMap((scope) => metricsIn(scope, timeoutNsOf(scope, plan)))
    .filter(({ name }) => measureOf(name)?.isLatency);
  return [...new Map([...metrics, ...corrected].map((metric) => [metric.name, metric])).values()];
}

function metricsIn(scope: Scope, timeoutNs?: number): Metric[] {
  const { latency, withTimeoutsNs } = scope.population ?? {};
  const percentiles = Object.keys({ ...latency?.percentilesNs, ...withTimeoutsNs });
  return measuresOf(scope, percentiles).flatMap(([measure, row]) => {
    const { read, unit, better } = row;
    const { value, samples = 1, interval, qualifier } = read(scope, measure, timeoutNs) ?? {};
    if (value === undefined) return [];
    // No stall has made a perfect value worse.
    const isPerfect = value === 0 && better === "lower";
    const qualifiers: Qualifier[] = qualifier === undefined ? [] : [qualifier];
    if (isLowerBound(row, scope)) qualifiers.push({ kind: "lower-bound" });
    if (!isPerfect) qualifiers.push(...stallQualifiers(row, scope));
    const name = joinMetricName({ ...scope, measure });
    return [{ name, value, unit, samples, better, ...(interval && { interval }), ...metricFields(qualifiers) }];
  });
}

function stallQualifiers(
  { isTimed, isLatency, only }: Measure,
  { run, interval, population }: Scope,
): readonly Qualifier[] {
  if (!isTimed) return [];
  const { stalledNs = 0, durationNs = 0 } = interval ?? {};
  if (stalledNs > durationNs / 2) return [{ kind: "host-stall", isMostOfInterval: true }];
  // A request can outlast its interval, and what only the run has is also measured after the load.
  const isStalledLater = isLatency
    ? population?.latency.outsideStalls !== undefined
    : only === "run" && (run.starvation ?? []).length > 0;
  return stalledNs > 0 || isStalledLater ? [{ kind: "host-stall", isMostOfInterval: false }] : [];
}

/** A metric with the unit and the direction of its measure. */
export function metricOf(name: string, value: number, samples: number): Metric {
  const measure = measureOf(name);
  assert(measure !== undefined, "every metric has a row in the table of measures", { name });
  return { name, value, unit: measure.unit, samples, better: measure.better };
}
