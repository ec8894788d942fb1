/** What the fault `clock` and the checks share. */

/** The limits of a monotonic clock's rate. */
export const RATE_MIN = 0.01;
export const RATE_MAX = 100;

/** The name of the custom records that hold a `ClockRate`. They are in the history, which can be checked alone. */
export const CLOCK_RATE_ENTRY = "faultline/clock-rate";

/** The rate of a member's monotonic clock from the time of the record on. It starts at 1. */
export interface ClockRate {
  readonly member: string;
  readonly rate: number;
}
