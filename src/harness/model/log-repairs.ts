/** The two ways in which Raft repairs a log that appending cannot, and how a result says that a run took neither. */

export const LOG_REPAIRS = ["snapshot", "truncation"] as const;
export type LogRepair = (typeof LOG_REPAIRS)[number];

const NAMES: Readonly<Record<LogRepair, string>> = {
  snapshot: "catch-up from a snapshot",
  truncation: "log truncation",
};

/** A repair that no member made, according to the members' logs. */
export interface UnusedRepair {
  readonly repair: LogRepair;
  /** Whether a member was cut off or killed, so that the plan seems to test the repair. */
  readonly followsFault: boolean;
  /** The values of `--set` with which the plan reaches it. Absent if none are known to be safe on this build. */
  readonly set?: readonly string[];
}

/** The repair's name, and the options that reach it. */
export function repairText({ repair, set }: UnusedRepair): string {
  return set === undefined ? NAMES[repair] : `${NAMES[repair]} (add ${set.map((one) => `--set ${one}`).join(" ")})`;
}

/** One line on the repairs that the faults of all these runs have missed, with the settings for the first run. */
export function missedRepairsText(runs: readonly (readonly UnusedRepair[] | undefined)[]): string | null {
  const [first = [], ...others] = runs;
  const missed = first.filter(
    ({ repair, followsFault }) => followsFault && others.every((other) => other?.some((one) => one.repair === repair)),
  );
  return missed.length === 0 ? null : `Not exercised: ${missed.map(repairText).join(", ")}`;
}
