/** What the comparisons of a passing suite run have found, for its outputs and the dashboard. */

import type { PairedChange, SuiteEntry, SuiteRun } from "../../model/suite-run.ts";
import { metricWords } from "./metric-change.ts";
import { LEFT_OUT_SUBJECT } from "./open-limit.ts";
import { changeText } from "./paired-change.ts";

export interface PassAnswer {
  readonly run: SuiteEntry;
  /** Undefined if only costs were compared. */
  readonly change: PairedChange | undefined;
  readonly headline: string;
}

/**
 * The headline quotes the required percentage that came closest to its limit. Null unless the suite run has passed, and
 * every comparison that had a result has passed without a known failure, and none with a regression was left out.
 */
export function passAnswer({ outcome, runs }: SuiteRun): PassAnswer | null {
  const compared = runs.filter(({ comparison }) => comparison !== undefined);
  const [first] = compared;
  if (outcome?.status !== "PASS" || first === undefined || compared.some((run) => run.outcome !== "passed"))
    return null;
  if (outcome.notes.some(({ subject }) => subject === LEFT_OUT_SUBJECT)) return null;
  const closeness = ({ change, limit }: PairedChange): number => change / limit.share;
  const [closest] = compared
    .filter(({ comparison }) => comparison?.costs === undefined)
    .flatMap((run) => (run.comparison?.changes ?? []).map((change) => ({ run, change })))
    .filter(({ change: { limit, status } }) => status === "PASS" && limit.required && limit.factor === undefined)
    .toSorted((a, b) => closeness(b.change) - closeness(a.change));
  const finding = "No regression against the previous build";
  if (closest === undefined) return { run: first, change: undefined, headline: finding };
  const { change } = closest;
  return { ...closest, headline: `${finding}: ${metricWords(change.metric)} changed by ${changeText(change)}` };
}
