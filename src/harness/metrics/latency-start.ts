/** Defines the instant from which a request's latency counts. */
import type { Operations } from "../history/operations.ts";

/**
 * How late an idle load generator can wake: its delay is rounded up to whole milliseconds, and the event loop's clock
 * is rounded down. To be more precise, it would have to spin on a core, or to block while responses arrive.
 */
export const TIMER_GRANULARITY_NS = 2e6;

/**
 * A request that left within the timer's granularity was on time, and counts from its sending: an open loop never waits
 * for the store, so that delay is not the store's. A later one counts from its scheduled start, in full, because
 * whatever held up the generator may have held up the store too (coordinated omission).
 */
export function latencyStartNs(
  operations: Operations,
  row: number,
  granularityNs: number = TIMER_GRANULARITY_NS,
): number {
  const intendedNs = operations.intendedNs.get(row);
  const startNs = operations.startNs.get(row);
  return startNs - intendedNs <= granularityNs ? startNs : intendedNs;
}
