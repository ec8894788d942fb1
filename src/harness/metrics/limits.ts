/** Decides whether something other than the store limited the metrics of an interval. */
import type { Environment, IntervalSummary, Starvation } from "../model/samples.ts";
import type { Span } from "./intervals.ts";
import { SpanSet } from "./span-set.ts";

/** The share of an interval from which waits for a core reach its usual latencies, and not only its slowest. */
const SATURATED_SHARE_MIN = 0.25;
/** CPU is measured in windows of half a second, of which the first may mostly belong to the phase before. */
const SATURATED_MIN_NS = 1e9;
/** The share of an interval from which stalls can set its p99. */
const STALLED_SHARE_MIN = 0.01;

/** Whether the load generator was the bottleneck in any of these phases. */
export function wasSaturated(phases: readonly string[], { saturated = [] }: Pick<Environment, "saturated">): boolean {
  return saturated.some(({ phase }) => phases.includes(phase));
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
export function stallsWithin(starvation: readonly Starvation[], spans: readonly Span[]): readonly Starvation[] {
  const time = new SpanSet(spans);
  return starvation.flatMap((stall) => time.partsIn(stall).map((part) => ({ ...stall, ...part })));
}
