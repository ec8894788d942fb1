/** Says which repairs of a Raft log a run has not exercised, and which options reach them. */
import { shellWord } from "../../../base/shell-word.ts";
import type { LogRepair, UnusedRepair } from "../../model/log-repairs.ts";

const NAMES: Readonly<Record<LogRepair, string>> = {
  snapshot: "catch-up from a snapshot",
  truncation: "log truncation",
};

/** The repair's name, and the options that reach it. */
export function repairText({ repair, set }: UnusedRepair): string {
  if (set === undefined) return NAMES[repair];
  return `${NAMES[repair]} (add ${set.map((one) => `--set ${shellWord(one)}`).join(" ")})`;
}

/** One line on the repairs that the faults of all these runs have missed, with the settings for the first run. */
export function missedRepairsText(runs: readonly (readonly UnusedRepair[] | undefined)[]): string | null {
  const [first = [], ...others] = runs;
  const missed = first.filter(
    ({ repair, followsFault }) => followsFault && others.every((other) => other?.some((one) => one.repair === repair)),
  );
  return missed.length === 0 ? null : `Not exercised: ${missed.map(repairText).join(", ")}`;
}
