/**
 * How a check outside the reference model sees an epoch. A whole history is one last epoch with nothing carried.
 *
 * What excuses a response may be recorded after it: a concurrent revocation, a new term, or a stall of the host. A
 * response about a lease, a lock or an id, and any error, is therefore checked only once it is settled, a minute plus
 * the request deadline later, and in exactly one epoch.
 */

/** @internal */
export interface EpochTimes {
  /** The time at which the segment ends. */
  readonly untilNs: number;
  readonly isLast: boolean;
  /**
   * All that can excuse a response before this time is known: concurrent requests, elections, faults and stalls. A
   * later response must wait for another epoch. Infinite in the last one.
   */
  readonly settledNs: number;
  /** `settledNs` of the previous epoch; minus infinity in the first. */
  readonly previousSettledNs: number;
}

/** @internal */
export interface Epoch extends EpochTimes {
  /** What the check passed to `carry` in the previous epoch, which it must not change. Undefined in the first. */
  readonly carried: unknown;
  /** Keeps `state` for the next epoch. It must survive JSON. */
  carry(state: unknown): void;
}

/** @internal */
export const WHOLE_HISTORY: Epoch = {
  untilNs: Number.POSITIVE_INFINITY,
  isLast: true,
  settledNs: Number.POSITIVE_INFINITY,
  previousSettledNs: Number.NEGATIVE_INFINITY,
  carried: undefined,
  carry() {},
};

/** @internal Whether this is the one epoch that evaluates what happened at `atNs`. */
export function settlesIn({ previousSettledNs, settledNs }: EpochTimes, atNs: number): boolean {
  return atNs >= previousSettledNs && atNs < settledNs;
}
