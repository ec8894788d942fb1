/** The two ways in which Raft repairs a log that appending cannot. */

export const LOG_REPAIRS = ["snapshot", "truncation"] as const;
export type LogRepair = (typeof LOG_REPAIRS)[number];

/** A repair that no member made, according to the members' logs. */
export interface UnusedRepair {
  readonly repair: LogRepair;
  /** Whether a member was cut off or killed, so that the plan seems to test the repair. */
  readonly followsFault: boolean;
  /** The values of `--set` with which the plan reaches it. Absent if none are known to be safe on this build. */
  readonly set?: readonly string[];
}
