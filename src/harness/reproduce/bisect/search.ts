/**
 * Drives the policy through a history with merges. It searches the main line first, and a merged branch only if its
 * merge is the change. Other branches may have forked before the older end, so their commits could mislead it.
 */

import type { Lineage } from "../../targets/lineage.ts";
import { type Line, poolsOf, type Revision, testedAs } from "../../targets/revision.ts";
import { type Bracket, type EndProblem, likelyRange, nextStep, type SymptomKind, type Tally } from "./policy.ts";

/** Looks for one symptom in builds. */
export interface Probe {
  readonly symptom: SymptomKind;
  tallyOf(revision: Revision): Tally;
  /** Adds a run to the build's tally. Resolves with false if the budget is spent or the search was interrupted. */
  run(revision: Revision): Promise<boolean>;
}

export interface Location extends Bracket<Revision> {
  /** "skipped": the candidates cannot be told apart, because all but the newest are skipped. */
  readonly kind: "found" | "skipped" | "unfinished";
  /** The revisions that may have made the change, oldest first. There is one if it was found. */
  readonly candidates: readonly Revision[];
  /** The merges that brought the candidates in, from the main line inwards. */
  readonly merges: readonly Revision[];
}

/** "ends-undecided": the search stopped before the bad end had shown the symptom. */
export type SearchResult = Location | { readonly kind: EndProblem | "ends-undecided" };

export type History = Pick<Lineage, "line" | "isFix" | "branchesOf">;

/** Finds the change between the ends of the history. Rejects as the probe and the history do. */
export async function search(history: History, probe: Probe, enteredMerge?: Revision): Promise<SearchResult> {
  const result = await searchLine(history, probe);
  if (result.kind !== "found") return result;
  const change = history.isFix ? result.good : result.bad;
  const parent = history.isFix ? result.bad : result.good;
  if (change.id === enteredMerge?.id) return result;
  for (const line of await history.branchesOf(change, parent)) {
    const inner = await search({ ...history, line }, probe, change);
    // The merge remains the answer if a branch lacks the change, or if its fork cannot serve as an end.
    if (!("candidates" in inner) || (inner.kind === "found" && inner.candidates[0]?.id === change.id)) continue;
    return { ...inner, confidence: result.confidence * inner.confidence, merges: [change, ...inner.merges] };
  }
  return result;
}

/** The line from its good end to its bad one. */
export function goodToBad({ line, isFix }: Pick<Lineage, "line" | "isFix">): Line {
  return isFix ? line.toReversed() : line;
}

async function searchLine(history: History, probe: Probe): Promise<SearchResult> {
  const pools = poolsOf(goodToBad(history));
  const line = pools.map((pool) => testedAs(pool[0] as Revision));
  // Of the commits that have the same build, only the oldest can have changed anything.
  const changes = pools.map((pool) => pool.at(history.isFix ? -1 : 0) as Revision);
  const locate = (kind: Location["kind"], { good, bad, confidence }: Bracket): Location => ({
    kind,
    good: pools[good]?.at(-1) as Revision,
    bad: pools[bad]?.[0] as Revision,
    confidence,
    candidates: history.isFix ? changes.slice(good, bad).reverse() : changes.slice(good + 1, bad + 1),
    merges: [],
  });
  for (;;) {
    const tallies = line.map((revision) => probe.tallyOf(revision));
    const step = nextStep(tallies, probe.symptom);
    if (step.kind === "located")
      return locate(step.bracket.bad - step.bracket.good === 1 ? "found" : "skipped", step.bracket);
    if (step.kind !== "run") return step;
    if (!(await probe.run(line[step.index] as Revision)))
      return locate("unfinished", likelyRange(tallies, probe.symptom));
  }
}
