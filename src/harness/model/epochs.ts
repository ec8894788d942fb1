/** What a run in epochs stores about each epoch, besides its records. */
import type { Samples } from "./samples.ts";
import type { Checked } from "./verdict.ts";

/** An epoch has the requests that started, and the watch responses that arrived, from `fromNs` to before `untilNs`. */
export interface EpochSpan {
  /** Counts from 1. */
  readonly epoch: number;
  readonly fromNs: number;
  readonly untilNs: number;
  readonly isLast: boolean;
}

/** An epoch's result as it is stored. Its place in the run shows whether results are missing; older runs lack it. */
export interface StoredEpochResult extends Checked {
  readonly epoch?: number;
  readonly isLast?: boolean;
}

/** What was known when an epoch's last request had ended, so that it gets the same result whenever it is checked. */
export interface EpochFacts extends EpochSpan, Required<Pick<Samples, "starvation" | "cpuSaturation">> {
  /** The checks get the run's events up to this time. */
  readonly closedNs: number;
  /** The largest size of a member's database so far. Absent if none was measured. */
  readonly dbBytes?: number | undefined;
}
