/** Gives the evaluator what the samples of earlier releases lack, so that it treats all runs alike. */
import type { RunHistory } from "../../history/run-history.ts";
import { hasSeveralHeals } from "../../metrics/recovery.ts";
import { samplesOf } from "../../metrics/samples.ts";
import { percentilesIn, readThresholds } from "../../metrics/thresholds.ts";
import type { RunEvent } from "../../model/events.ts";
import type { Samples } from "../../model/samples.ts";
import type { StoredRun } from "../../model/stored-run.ts";

const STARVED_DELAY_NS = 250e6;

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
  // Releases up to 2d1094b counted every latency from its scheduled start.
  const settings = { phases: plan.phases, percentiles: percentilesIn(thresholds), granularityNs: 0 };
  const fresh = samplesOf({ ...samples, ...settings, events, cpu: [] }, operations, watchEvents);
  const stretches = (fresh.stretches ?? []).map((interval) => {
    const stored = samples.stretches?.find(({ name }) => name === interval.name);
    return { ...interval, serverCpuMicrosPerOperation: stored?.serverCpuMicrosPerOperation ?? null };
  });
  return { ...fresh, stretches };
}

/**
 * Releases up to 2d1094b recorded no stalls of the host, but only the maximum scheduling delay, so a long one marks the
 * whole run. That is an assumption in the store's favour, which a report must not show as a measurement.
 */
export function withAssumedStalls(samples: Samples): Samples {
  const { starvation, startLag, durationNs } = samples;
  if (starvation !== undefined || (startLag.maxNs ?? 0) <= STARVED_DELAY_NS) return samples;
  return { ...samples, starvation: [{ startNs: 0, endNs: durationNs, resource: "cpu" }] };
}

/** Releases up to 0.9.0 measured the recovery only from the last heal, and that from an earlier one may be longer. */
export function withRecoveryScope(samples: Samples, events: readonly RunEvent[]): Samples {
  const isOfLastHeal = samples.recoveryNs !== undefined && samples.recoveryFrom === undefined;
  return isOfLastHeal && hasSeveralHeals(events) ? { ...samples, lacksEarlierHeals: true } : samples;
}
