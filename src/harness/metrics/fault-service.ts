/** Tells a store that served during a fault, however slowly, from one that only responded once the fault had healed. */
import { type Interval, isWithin, type Span } from "./intervals.ts";

/** A quicker response was not held up, and a briefer fault has held up none. */
export const HELD_MIN_NS = 100e6;
const MARGIN_MAX_NS = 200e6;

/**
 * The part of a fault's time in which a response proves service. At the start it may have been on its way already, and
 * a fault that repeats an action stops that before its heal. Half of even the shortest fault remains.
 */
export function provingTimeOf({ startNs, endNs }: Span): Span {
  const marginNs = Math.min(MARGIN_MAX_NS, (endNs - startNs) / 4);
  return { startNs: startNs + marginNs, endNs: endNs - marginNs };
}

/** Counts the successes of one kind of request, or the deliveries of watch events, in intervals with faults. */
export class FaultService {
  #served = 0;
  #held = 0;
  /** Short waits that outlasted the fault, so that they do not tell whether it would have held them. */
  #cutShort = 0;

  /** Notes a response that arrived in the interval. */
  addArrival({ inPlace }: Interval, atNs: number): void {
    if (inPlace !== undefined && isWithin(atNs, provingTimeOf(inPlace))) this.#served++;
  }

  /** Notes waits for a response that count in the interval, whenever they ended. */
  addWait({ inPlace }: Interval, startNs: number, endNs: number, count = 1): void {
    if (inPlace === undefined || inPlace.endNs - inPlace.startNs < HELD_MIN_NS) return;
    if (endNs >= provingTimeOf(inPlace).endNs && endNs - startNs >= HELD_MIN_NS) this.#held += count;
    else if (endNs >= inPlace.endNs) this.#cutShort += count;
  }

  merge(other: FaultService): void {
    this.#served += other.#served;
    this.#held += other.#held;
    this.#cutShort += other.#cutShort;
  }

  get hasServed(): boolean {
    return this.#served > 0;
  }

  /** Most attempts must have failed or waited for the heal, since a light load may fall only in the margins. */
  isUnavailable(successes: number, errors = 0): boolean {
    return this.#served === 0 && this.#held + errors > Math.max(0, successes - this.#cutShort + errors) / 2;
  }
}
