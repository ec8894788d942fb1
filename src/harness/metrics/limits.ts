/** Decides whether something other than the store limited the metrics of an interval. */
import { sum } from "../../base/sum.ts";
import type { Qualified, Qualifier, Saturation } from "../model/qualifiers.ts";
import type { HostStall, IntervalSummary, Samples } from "../model/samples.ts";
import type { Span } from "./intervals.ts";
import { SpanSet } from "./span-set.ts";

/** The share of an interval from which waits for a core reach its usual latencies, and not only its slowest. */
const SATURATED_SHARE_MIN = 0.25;
/** CPU is measured in windows of half a second, of which the first may mostly belong to the phase before. */
const SATURATED_MIN_NS = 1e9;
/** The share of an interval from which stalls can set its p99. */
const STALLED_SHARE_MIN = 0.01;
/** The cores that the load generator must have used to be blamed while CPU was short. */
const GENERATOR_CORES_MIN = 0.5;

export function saturationsOf({ qualifiers = [] }: Qualified): readonly Saturation[] {
  return qualifiers.filter(isOfPhase);
}

function isOfPhase(qualifier: Qualifier): qualifier is Saturation {
  return qualifier.kind === "generator-saturated" && qualifier.phase !== undefined;
}

/** Whether the load generator was the bottleneck in any of these phases, for whatever cause. */
export function wasSaturated(phases: readonly string[], environment: Qualified): boolean {
  return saturationsOf(environment).some(({ phase }) => phases.includes(phase));
}

/** Records for each saturated phase whether the generator lacked CPU, which only the summarized intervals tell. */
export function withSaturationCauses(samples: Samples): Samples {
  const { environment } = samples;
  if (environment.qualifiers === undefined) return samples;
  const qualifiers = environment.qualifiers.map(
    (one): Qualifier => (isOfPhase(one) && lackedCpu(one.phase, samples) ? { ...one, lackedCpu: true } : one),
  );
  return { ...samples, environment: { ...environment, qualifiers } };
}

/**
 * Whether the load generator spent most of a phase waiting for a core. Its event loop counts that as busy time, so it
 * looks saturated, but more workers would not help.
 */
function lackedCpu(phase: string, { stretches = [] }: Pick<Samples, "stretches">): boolean {
  const own = stretches.filter((interval) => interval.phase === phase);
  const shortNs = sum(own.map(({ stalledNs = 0, cpuSaturatedNs = 0 }) => Math.max(stalledNs, cpuSaturatedNs)));
  if (shortNs <= sum(own.map(({ durationNs }) => durationNs)) / 2) return false;
  const measured = own.flatMap(({ clientCpuMicrosPerOperation: micros, requests, durationNs }) =>
    micros === null || requests === undefined ? [] : { cpuNs: 1000 * micros * requests.ok, durationNs },
  );
  const cpuNs = sum(measured.map((one) => one.cpuNs));
  return cpuNs < GENERATOR_CORES_MIN * sum(measured.map((one) => one.durationNs));
}

/** Whether the load generator, the proxies and the members together left an open loop no CPU to spare. */
export function usedAllCores({ durationNs, cpuSaturatedNs = 0 }: IntervalSummary): boolean {
  return cpuSaturatedNs >= Math.max(SATURATED_MIN_NS, SATURATED_SHARE_MIN * durationNs);
}

export function wasLimitedByHost({
  durationNs,
  stalledNs = 0,
}: Pick<IntervalSummary, "durationNs" | "stalledNs">): boolean {
  return stalledNs > STALLED_SHARE_MIN * durationNs;
}

/** The parts of the stalls that lie in these spans. */
export function stallsWithin(stalls: readonly HostStall[], spans: readonly Span[]): readonly HostStall[] {
  const time = new SpanSet(spans);
  return stalls.flatMap((stall) => time.partsIn(stall).map((part) => ({ ...stall, ...part })));
}
