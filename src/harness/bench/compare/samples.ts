/** Computes what a comparison measures in one run: the samples at the fixed rate, and the capacity. */

import { metricsOf } from "../../metrics/metrics.ts";
import { samplesOf } from "../../metrics/samples.ts";
import { keysPerRange } from "../../model/data-set.ts";
import type { RunEvent } from "../../model/events.ts";
import { WHOLE_RUN } from "../../model/metric.ts";
import type { Phase, Plan } from "../../model/plan.ts";
import type { Qualifier } from "../../model/qualifiers.ts";
import type { Samples } from "../../model/samples.ts";
import { measurementsOf, type Recorded, samplesWith } from "../../run/evaluate/samples.ts";

type LoopKind = Phase["loop"]["kind"];

/**
 * Summarizes the phases with one kind of loop, so that the deliberately saturated closed loop stays out of the other
 * metrics. It records `percentiles` in addition to the standard ones.
 */
export function samplesOfLoop(kind: LoopKind, recorded: Recorded, percentiles: readonly number[] = []): Samples {
  const { plan, load, journal } = recorded;
  const { operations, watchEvents, account, leases, timings } = load.driver.recorder;
  const phases = measuringOnly(kind, plan);
  const saturated = load.saturated.filter(({ phase }) =>
    phases.some(({ name, measured }) => measured && name === phase),
  );
  const measurements = measurementsOf("", { ...recorded, load: { ...load, saturated } });
  const settings = { phases, keysPerRange: keysPerRange(plan.keys), percentiles, entries: account.entries };
  return samplesWith({ ...measurements, events: withoutFaults(journal.events), disrupted: [] }, (facts) =>
    samplesOf({ ...facts, ...settings, leases, timings }, operations, watchEvents),
  );
}

/** The plan's phases, of which only those with this kind of loop are measured. */
export function measuringOnly(kind: LoopKind, { phases }: Plan): readonly Phase[] {
  return phases.map((phase) => (phase.loop.kind === kind ? phase : { ...phase, measured: false }));
}

/** A kept delay is a condition of the whole run. Its events would name the metrics after it instead of the phase. */
function withoutFaults(events: readonly RunEvent[]): readonly RunEvent[] {
  return events.filter(({ kind }) => kind !== "fault-injected" && kind !== "fault-healed");
}

/**
 * The rate at which the closed loop started successful requests, capped by Little's law: at most its concurrency per
 * mean latency. The phase is too short for its throughput, which leaves out the requests in flight at its end.
 */
export function capacityIn({ total, capacity: [phase] }: Samples): number {
  if (total?.requests === undefined || total.durationNs === 0) return 0;
  const { ok, latency } = total.requests;
  const perSecond = ok / (total.durationNs / 1e9);
  const meanNs = latency.meanNs ?? null;
  return meanNs === null || phase === undefined ? perSecond : Math.min(perSecond, (phase.concurrency * 1e9) / meanNs);
}

/** Whatever makes the closed loop's throughput doubtful does so for its capacity. */
export function capacityQualifiersIn(samples: Samples): readonly Qualifier[] | undefined {
  return metricsOf(samples, { staleness: [] }).find(({ name }) => name === `request.${WHOLE_RUN}.throughput`)
    ?.qualifiers;
}
