/** What a bisection looks for, and how its runs feed the search. failure.ts and paired.ts implement it. */

import type { RegressionProfile } from "../../bench/compare/comparison.ts";
import type { ResolvedBuild } from "../../bench/compare/qualify.ts";
import type { Plan } from "../../model/plan.ts";
import type { Threshold } from "../../model/threshold.ts";
import type { Registry } from "../../registry.ts";
import type { Series } from "../../run/series/series.ts";
import type { Revision } from "../../targets/revision.ts";
import { isSkipped, type SymptomKind, type Tally } from "./policy.ts";
import { type BisectionRecord, type Observation, observationsOf } from "./record.ts";
import { goodToBad, type History, type Location, type Probe, type SearchResult, search } from "./search.ts";

/** A bisection in progress. */
export interface Session {
  readonly plan: Plan;
  readonly registry: Registry;
  readonly series: Series;
  readonly folder: string;
  readonly record: BisectionRecord;
  readonly good: Revision;
  readonly bad: Revision;
  /** Finds or builds a revision. Rejects as `findBuild` does. */
  build(revision: Revision): Promise<ResolvedBuild>;
}

export interface Symptom {
  readonly kind: SymptomKind;
  /** The failure or the limit, as it is shown. Null until a run of the bad end has failed, if none was named. */
  readonly name: string | null;
  /** A threshold that is not followed, if it is all that has failed on the bad end. */
  readonly onlyMissed?: Threshold | null;
  /** Whether the ends differ. If "open", the bad end needs another run before the search can start. */
  readonly difference: "open" | "accepted" | "absent";
  /** Runs a revision that has been built. Rejects if the run cannot start. */
  observe(revision: Revision): Promise<Observation>;
  /** How many of a build's runs have the symptom. */
  countShown(observations: readonly Observation[]): number;
  /** A build's conclusive runs in a few words: "3 of 5 runs failed". */
  summarize(observations: readonly Observation[]): string;
  /** The values behind `summarize`: "2.40 ms to 303 ms". Null if the build was not measured. */
  levels?(observations: readonly Observation[]): string | null;
  /** Says more about the change that was found, which may take further runs. */
  explain?(location: Location): Promise<Explanation>;
}

export interface Explanation {
  readonly text: string;
  /** What differs between the two sides of the change: A is the good one. */
  readonly diagnosis: RegressionProfile;
}

/** Searches the history once its ends are known to differ. `run` must add to `record`. Rejects as `search` does. */
export async function searchFor(
  symptom: Pick<Symptom, "kind" | "difference" | "countShown">,
  history: History,
  record: BisectionRecord,
  run: Probe["run"],
): Promise<SearchResult> {
  const probe: Probe = {
    symptom: symptom.kind,
    tallyOf: ({ id }) => tallyOf(observationsOf(record, id), symptom),
    run,
  };
  const bad = goodToBad(history).at(-1) as Revision;
  while (symptom.difference === "open") {
    if (isSkipped(probe.tallyOf(bad))) return { kind: "bad-untestable" };
    if (!(await run(bad))) return { kind: "ends-undecided" };
  }
  if (symptom.difference === "absent") return { kind: "bad-is-good" };
  const result = await search(history, probe);
  return result.kind === "unfinished" && probe.tallyOf(bad).shown === 0 ? { kind: "ends-undecided" } : result;
}

export function tallyOf(observations: readonly Observation[], symptom: Pick<Symptom, "countShown">): Tally {
  const shown = symptom.countShown(observations);
  return {
    shown,
    clean: observations.filter((observation) => !("reason" in observation)).length - shown,
    inconclusive: observations.filter(({ kind }) => kind === "inconclusive").length,
    isUnbuildable: observations.some(({ kind }) => kind === "unbuildable"),
  };
}

/** All runs of a build in a few words: "3 of 5 runs failed, 1 inconclusive". */
export function resultText(observations: readonly Observation[], symptom: Symptom): string {
  const tally = tallyOf(observations, symptom);
  const parts = [
    tally.shown + tally.clean > 0 && symptom.summarize(observations),
    tally.inconclusive > 0 && `${tally.inconclusive} inconclusive`,
    tally.isUnbuildable && "does not build",
    isSkipped(tally) && "skipped",
  ];
  return parts.filter(Boolean).join(", ");
}
