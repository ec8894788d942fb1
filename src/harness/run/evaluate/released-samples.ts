/** Upgrades the samples.json of releases up to 2d1094b, so that `faultline check` treats old and new runs alike. */
import type { RunHistory } from "../../history/run-history.ts";
import { samplesOf } from "../../metrics/samples.ts";
import { percentilesIn, readThresholds } from "../../metrics/thresholds.ts";
import type { RunEvent } from "../../model/events.ts";
import type { Plan } from "../../model/plan.ts";
import type { Samples, Starvation } from "../../model/samples.ts";

const STARVED_DELAY_NS = 250e6;

/**
 * Recomputes an old run's metrics from its history, because old latencies included timeouts and errors. Only the stored
 * CPU time is kept.
 */
export function currentSamples(
  { plan, events, samples }: { readonly plan: Plan; readonly events: readonly RunEvent[]; readonly samples: Samples },
  { operations, watchEvents }: RunHistory,
): Samples {
  if (samples.total !== undefined) return samples;
  const percentiles = percentilesIn(readThresholds(plan).thresholds);
  const fresh = samplesOf({ ...samples, phases: plan.phases, events, cpu: [], percentiles }, operations, watchEvents);
  const stretches = (fresh.stretches ?? []).map((interval) => {
    const stored = samples.stretches?.find(({ name }) => name === interval.name);
    return { ...interval, serverCpuMicrosPerOperation: stored?.serverCpuMicrosPerOperation ?? null };
  });
  return { ...fresh, stretches };
}

/**
 * Returns the times when the host was starved. Old runs recorded only the maximum scheduling delay, so a long one marks
 * the whole run.
 */
export function starvationOf({ starvation, startLag, durationNs }: Samples): readonly Starvation[] {
  if (starvation !== undefined) return starvation;
  return (startLag.maxNs ?? 0) > STARVED_DELAY_NS ? [{ startNs: 0, endNs: durationNs, resource: "cpu" }] : [];
}
