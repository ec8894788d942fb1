/** Decides whether something other than the store limited the metrics of an interval. */
import type { IntervalSummary } from "../model/samples.ts";

/** The share of an interval from which waits for a core reach its usual latencies, and not only its slowest. */
const SATURATED_SHARE_MIN = 0.25;
/** CPU is measured in windows of half a second, of which the first may mostly belong to the phase before. */
const SATURATED_MIN_NS = 1e9;
/** The share of an interval from which stalls can set its p99. */
const STALLED_SHARE_MIN = 0.01;

/** Whether the load generator, the proxies and the members together left an open loop no CPU to spare. */
export function usedAllCores({ durationNs, cpuSaturatedNs = 0 }: IntervalSummary): boolean {
  return cpuSaturatedNs >= Math.max(SATURATED_MIN_NS, SATURATED_SHARE_MIN * durationNs);
}

export function wasLimitedByHost({ durationNs, stalledNs = 0 }: IntervalSummary): boolean {
  return stalledNs > STALLED_SHARE_MIN * durationNs;
}
