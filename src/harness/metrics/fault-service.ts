/** Tells a store that served during a fault, however slowly, from one that only responded once the fault had healed. */
import { HEALING_NS } from "../model/sides.ts";
import type { Span } from "./intervals.ts";

/** A quicker response was not held up, even if a brief fault ended before it. */
const HELD_MIN_NS = 100e6;

/**
 * The time at each end of a fault's interval in which a response proves no service. At the start it may have been on
 * its way already, and at the end the heal may have begun. Half of even the shortest interval remains.
 */
export function marginNsOf({ startNs, endNs }: Span): number {
  return Math.min(HEALING_NS, (endNs - startNs) / 4);
}

/** Counts the successes of one kind of request, or the deliveries of watch events, in intervals with faults. */
export class FaultService {
  #served = 0;
  #held = 0;

  /** Notes a response that arrived in the interval. */
  addArrival(interval: Span, atNs: number): void {
    const marginNs = marginNsOf(interval);
    if (atNs >= interval.startNs + marginNs && atNs <= interval.endNs - marginNs) this.#served++;
  }

  /** Notes waits for a response that count in the interval, whenever they ended. */
  addWait(interval: Span, startNs: number, endNs: number, count = 1): void {
    if (endNs > interval.endNs - marginNsOf(interval) && endNs - startNs >= HELD_MIN_NS) this.#held += count;
  }

  merge(other: FaultService): void {
    this.#served += other.#served;
    this.#held += other.#held;
  }

  /** Most attempts must have failed or waited for the heal, since a light load may fall only in the margins. */
  isUnavailable(successes: number, errors = 0): boolean {
    return this.#served === 0 && this.#held + errors > (successes + errors) / 2;
  }
}
