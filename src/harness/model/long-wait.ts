/** Tells a request that waited out a gap between two successes from one that merely ended it. */

/** No shorter wait is long, because a healthy store on a busy host has such latencies. */
export const LONG_WAIT_MIN_NS = 100e6;
/** A wait of this length is long in any gap. Sparse requests leave gaps that are far longer than an election. */
export const LONG_WAIT_MAX_NS = 500e6;

/** How long a request must have waited in a gap of this length to make it an outage. */
export function longWaitNs(gapNs: number): number {
  return Math.max(LONG_WAIT_MIN_NS, Math.min(LONG_WAIT_MAX_NS, gapNs / 2));
}
