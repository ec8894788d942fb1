/** The plans that a comparison derives from its `ComparedPlan`: their phases, rates and durations. */

import { samplesPerSecond } from "../../metrics/expected-samples.ts";
import { planMetrics } from "../../metrics/known.ts";
import { samplesNeeded } from "../../metrics/percentiles.ts";
import { withNames } from "../../model/fault-names.ts";
import { splitMetricName } from "../../model/metric.ts";
import { isIdle, type Phase, type Plan } from "../../model/plan.ts";

const CONCURRENCY = { warmUp: 30, capacity: 60 } as const;
/**
 * The share of the slower build's capacity that both builds use together. At a higher load, queueing would magnify
 * small differences.
 */
const UTILIZATION_MAX = 0.5;
/** A run aims for this multiple of the samples that a percentile needs, because the operation mix is random. */
export const SAMPLES_MARGIN = 1.15;
/** The duration of the warm-up and capacity phases, relative to the measured phase. The warm-up is for the JIT. */
const CLOSED_LOOP = { share: 0.15, minMs: 500, maxMs: 3000 } as const;
export const MEASURED_MAX_MS = 60_000;

/** The default duration of a run's measured phase. */
export const MEASURED_MS = 20_000;

export const NO_COMPARED_PHASE = "builds are compared at a fixed rate, but the plan has no measured open-loop phase";

/** The phase that builds are compared on: the plan's first measured open-loop phase. Null if it has none. */
export function comparedPhase({ phases }: Plan): Phase | null {
  // An idle phase is stored as an open loop, but has no mix to run.
  return phases.find((phase) => phase.measured && phase.loop.kind === "open" && !isIdle(phase)) ?? null;
}

/** The phase's name in metric names: "busy-hour" for "Busy hour", unless a run names it after its `faults`. */
export function metricScopeOf(phase: Phase, faults: Plan["faults"] = []): string {
  const [first = ""] = planMetrics({ phases: [phase], faults }).keys();
  return splitMetricName(first)?.where ?? phase.name;
}

/** A warm-up, then the phase's mix in a closed loop. Both scale with `measuredMs`, the pairs' measured duration. */
export function capacityPlan(plan: Plan, phase: Phase, measuredMs: number): Plan {
  return withPhases(plan, [
    closedLoop("warmUp", plan, phase, measuredMs),
    closedLoop("capacity", plan, phase, measuredMs),
  ]);
}

/** The phase at a fixed rate and without faults. Its metrics are those that limits and thresholds can refer to. */
export function steadyPlan(plan: Plan, phase: Phase, ratePerSecond: number, durationMs: number): Plan {
  return { ...plan, phases: [{ ...atRate(phase, ratePerSecond), durationMs }], faults: [] };
}

/**
 * The plan for one run of a pair. Capacity comes last, so that the data it writes does not affect the other metrics.
 */
export function pairPlan(plan: Plan, phase: Phase, ratePerSecond: number, durationMs: number): Plan {
  const { phases } = steadyPlan(plan, phase, ratePerSecond, durationMs);
  return withPhases(plan, [
    closedLoop("warmUp", plan, phase, durationMs),
    ...phases,
    closedLoop("capacity", plan, phase, durationMs),
  ]);
}

/** Requests per second for each of two simultaneous builds: the plan's, capped by the slower build's capacity. */
export function fixedRate({ loop }: Phase, capacities: readonly number[]): number {
  const planned = loop.kind === "open" ? (loop.ratePerSecond + (loop.to ?? loop.ratePerSecond)) / 2 : Infinity;
  return Math.max(1, Math.floor(Math.min(planned, ...capacities.map((one) => (one * UTILIZATION_MAX) / 2))));
}

/** The highest rate at which one build of this capacity is not overloaded. */
export function sustainableRate(capacityPerSecond: number): number {
  return Math.max(1, Math.floor(capacityPerSecond * UTILIZATION_MAX));
}

/** How long to measure so that the percentiles among `metrics` get enough samples: from `MEASURED_MS` to a minute. */
export function measuredMs(plan: Plan, phase: Phase, ratePerSecond: number, metrics: readonly string[]): number {
  const neededMs = metrics.map((metric) => samplingMs(plan, phase, ratePerSecond, metric, SAMPLES_MARGIN));
  return Math.ceil(Math.min(MEASURED_MAX_MS, Math.max(MEASURED_MS, ...neededMs)));
}

/** The time in which the load gives a metric `margin` times the samples that it needs. 0 if their rate is unknown. */
export function samplingMs(plan: Plan, phase: Phase, ratePerSecond: number, metric: string, margin = 1): number {
  const { what = "", measure = "" } = splitMetricName(metric) ?? {};
  const rate = samplesPerSecond({ what }, atRate(phase, ratePerSecond), plan);
  return rate === 0 ? 0 : (1000 * margin * samplesNeeded(measure)) / rate;
}

export function atRate(phase: Phase, ratePerSecond: number): Phase {
  const arrivals = phase.loop.kind === "open" ? phase.loop.arrivals : "poisson";
  return { ...phase, loop: { kind: "open", ratePerSecond, arrivals } };
}

function closedLoop(kind: keyof typeof CONCURRENCY, { faults }: Plan, phase: Phase, measuredMs: number): Phase {
  const { minMs, maxMs } = CLOSED_LOOP;
  // With delays, the phase is not shortened: each phase verifies them, which takes several delayed round trips.
  const share = faults.length > 0 ? 1 : CLOSED_LOOP.share;
  return {
    ...phase,
    name: `${phase.name} ${kind === "warmUp" ? "warm-up" : "capacity"}`,
    loop: { kind: "closed", concurrency: CONCURRENCY[kind] },
    durationMs: Math.round(Math.min(maxMs, Math.max(minMs, measuredMs * share))),
    measured: kind === "capacity",
  };
}

/** Repeats the plan's faults in each of `phases`. The copies get generated names, which are unique. */
function withPhases(plan: Plan, phases: readonly Phase[]): Plan {
  const faults = phases.flatMap(({ name, durationMs }) =>
    plan.faults.map((fault) => ({ ...fault, name: undefined, phase: name, durationMs })),
  );
  return { ...plan, phases, faults: withNames(faults, phases) };
}
