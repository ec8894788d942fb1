/** Gives the evaluator what the samples of releases up to 2d1094b lack, so that it treats all runs alike. */
import type { RunHistory } from "../../history/run-history.ts";
import { samplesOf } from "../../metrics/samples.ts";
import { percentilesIn, readThresholds } from "../../metrics/thresholds.ts";
import type { Samples } from "../../model/samples.ts";
import type { StoredRun } from "../../model/stored-run.ts";

const STALLED_DELAY_NS = 250e6;

/**
 * Recomputes the metrics for a run's thresholds from its history, if its stored latencies include timeouts. Only the
 * stored CPU time is kept. Undefined if the stored samples will do.
 */
export function remeasure(
  { plan, events, samples, latenciesIncludeTimeouts }: StoredRun,
  { operations, watchEvents }: RunHistory,
): Samples | undefined {
  const { thresholds } = readThresholds(plan);
  if (!latenciesIncludeTimeouts || thresholds.length === 0) return undefined;
  // Those releases counted every latency from its scheduled start.
  const settings = { phases: plan.phases, percentiles: percentilesIn(thresholds), granularityNs: 0 };
  const fresh = samplesOf({ ...samples, ...settings, events, cpu: [] }, operations, watchEvents);
  const stretches = (fresh.stretches ?? []).map((interval) => {
    const stored = samples.stretches?.find(({ name }) => name === interval.name);
    return { ...interval, serverCpuMicrosPerOperation: stored?.serverCpuMicrosPerOperation ?? null };
  });
  return { ...fresh, stretches };
}

/**
 * Those releases recorded no stalls of the host, but only the maximum scheduling delay, so a long one marks the whole
 * run. That is an assumption in the store's favour, which a report must not show as a measurement.
 */
export function withAssumedStalls(samples: Samples): Samples {
  const { starvation, startLag, durationNs } = samples;
  if (starvation !== undefined || (startLag.maxNs ?? 0) <= STALLED_DELAY_NS) return samples;
  return { ...samples, starvation: [{ startNs: 0, endNs: durationNs, resource: "cpu" }] };
}
