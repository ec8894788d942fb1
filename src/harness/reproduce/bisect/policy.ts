/**
 * Which build of a line to run next, and when to stop. Both follow from the runs so far alone, so a bisection can
 * resume from its record. Builds are ordered from the good end to the bad one, also if that is backwards in time.
 *
 * The policy keeps a probability for each commit instead of settling one commit at a time. Proving a build good takes
 * many clean runs, and only the one next to the change needs that proof.
 */
import { sum } from "../../../base/sum.ts";
import { WAIVER_LIMITS } from "../../policy/waivers.ts";
import { CLEAN_RUNS_MAX, cleanRunsNeeded, runsToReproduce } from "../../stats/binomial.ts";
import { type Belief, beliefOf, type Counts, informationGains, type RateModel, totalOf } from "./belief.ts";

/** What the runs of one build have shown. */
export interface Tally extends Counts {
  /** The runs that say nothing about the symptom. */
  readonly inconclusive: number;
  readonly isUnbuildable: boolean;
}

/** A good build hardly ever shows a failure, but noise often makes it look like a regression. */
export type SymptomKind = "failure" | "regression";

/** The first bad build is after `good` and at most `bad`, with the probability `confidence`. */
export interface Bracket<Build = number> {
  readonly good: Build;
  readonly bad: Build;
  readonly confidence: number;
}

/** Why there is nothing to search for between the ends. */
export type EndProblem = "good-is-bad" | "bad-is-good" | "good-untestable" | "bad-untestable";

type Step =
  | { readonly kind: "run"; readonly index: number }
  /** Any builds within the bracket are skipped. */
  | { readonly kind: "located"; readonly bracket: Bracket }
  | { readonly kind: EndProblem };

/**
 * A stalled host or a rare second bug can make a good build fail. If this rate were 0, no number of clean runs could
 * outweigh one such failure.
 */
const STRAY_FAILURE_RATE = 0.002;

const MODELS: Readonly<Record<SymptomKind, RateModel>> = {
  failure: { bad: [0.02, 0.05, 0.1, 0.15, 0.2, 0.3, 0.4, 0.5, 0.6, 0.7, 0.8, 0.9, 0.98], good: [STRAY_FAILURE_RATE] },
  regression: { bad: [0.5, 0.6, 0.7, 0.8, 0.9, 0.95, 0.98], good: [0.02, 0.05, 0.1, 0.2, 0.3, 0.4, 0.5] },
};

/** The probability that a conclusion is wrong, as for `fixed` and `compare`. */
const ERROR_PROBABILITY = 0.01;
/** The probability that the boundary is on a given side of an unfinished search's range. */
const RANGE_TAIL = 0.025;
/** A bad end that is clean in this many runs fails in fewer than one of ten. */
const REPRODUCTION_RUNS_MAX = runsToReproduce({ failed: 1, runs: 10 }, ERROR_PROBABILITY);
/** A failure's rate is too vague to search with before it has shown this often. */
const SIGHTINGS_MIN = 3;
/** For a regression, the fewest pairs on each side of the boundary. */
const PAIRS_MIN = 3;
/** A build that has yet to be compiled must promise this many times the information of one that has been. */
const NEW_BUILD_COST = 2;

/** Whether the search has given up on a build. */
export function isSkipped({ shown, clean, inconclusive, isUnbuildable }: Tally): boolean {
  return isUnbuildable || inconclusive >= WAIVER_LIMITS.discardedRuns * (1 + shown + clean);
}

export function nextStep(line: readonly Tally[], symptom: SymptomKind): Step {
  const atEnds = checkEnds(line, symptom);
  if (atEnds !== null) return atEnds;
  const belief = beliefOf(line, MODELS[symptom]);
  const isCertain = (probability = 0): boolean => probability >= 1 - ERROR_PROBABILITY;
  if (isCertain(belief.boundary[0])) return { kind: "good-is-bad" };
  if (isCertain(belief.boundary.at(-1))) return { kind: "bad-is-good" };
  const testable = line.flatMap((tally, index) => (isSkipped(tally) ? [] : [index]));
  const bracket = testable
    .slice(1)
    .map((bad, position) => bracketOf(belief, testable[position] as number, bad))
    .find(({ confidence }) => isCertain(confidence));
  if (bracket === undefined) return { kind: "run", index: mostInformative(line, belief) };
  const index = unconfirmed(line, bracket, symptom);
  return index === null ? { kind: "located", bracket } : { kind: "run", index };
}

/** Where the boundary is as far as the runs tell. Its confidence is at least 95 %, unless an end is still in doubt. */
export function likelyRange(line: readonly Tally[], symptom: SymptomKind): Bracket {
  const belief = beliefOf(line, MODELS[symptom]);
  const quantile = (share: number): number => {
    let below = 0;
    const index = belief.boundary.findIndex((probability) => {
      below += probability;
      return below >= share;
    });
    return Math.max(1, Math.min(index, line.length - 1));
  };
  return bracketOf(belief, quantile(RANGE_TAIL) - 1, quantile(1 - RANGE_TAIL));
}

function bracketOf({ boundary }: Belief, good: number, bad: number): Bracket {
  return { good, bad, confidence: sum(boundary.slice(good + 1, bad + 1)) };
}

/** Tries the ends before anything between them is built. The search returns to one if later runs cast doubt on it. */
function checkEnds(line: readonly Tally[], symptom: SymptomKind): Step | null {
  const good = line[0] as Tally;
  const bad = line.at(-1) as Tally;
  if (isSkipped(bad)) return { kind: "bad-untestable" };
  if (isSkipped(good)) return { kind: "good-untestable" };
  if (symptom === "regression") return null;
  if (good.shown > 0) return { kind: "good-is-bad" };
  if (bad.shown === 0 && bad.clean >= REPRODUCTION_RUNS_MAX) return { kind: "bad-is-good" };
  // The good end gets a share of the runs from the start, so that swapped ends are noticed early.
  if (good.clean < Math.floor((bad.shown + bad.clean) / SIGHTINGS_MIN)) return { kind: "run", index: 0 };
  return bad.shown < SIGHTINGS_MIN ? { kind: "run", index: line.length - 1 } : null;
}

function mostInformative(line: readonly Tally[], belief: Belief): number {
  const skipped = line.flatMap((tally, index) => (isSkipped(tally) ? [index] : []));
  const scores = informationGains(belief).map((gain, index) => {
    const tally = line[index] as Tally;
    if (isSkipped(tally)) return -Infinity;
    if (tally.shown + tally.clean + tally.inconclusive > 0) return gain;
    // What breaks one commit usually breaks its neighbours, so the search moves further away with each skip.
    const distance = Math.min(...skipped.map((other) => Math.abs(other - index)));
    return gain / (NEW_BUILD_COST + skipped.length ** 2 / distance);
  });
  return scores.indexOf(scores.reduce((a, b) => Math.max(a, b)));
}

/**
 * The belief assumes one rate for all bad builds, so the two builds at the boundary must also prove it with runs of
 * their own: for a failure, by the test of `fixed`. Returns the one that needs another run, or null.
 */
function unconfirmed(line: readonly Tally[], { good, bad }: Bracket, symptom: SymptomKind): number | null {
  const lastGood = line[good] as Tally;
  const firstBad = line[bad] as Tally;
  if (symptom === "regression") {
    if (firstBad.shown < PAIRS_MIN) return bad;
    return lastGood.clean < PAIRS_MIN ? good : null;
  }
  if (firstBad.shown < SIGHTINGS_MIN) return bad;
  const { shown, clean } = totalOf(line.slice(bad));
  const needed = cleanRunsNeeded({ failed: shown, runs: shown + clean }, ERROR_PROBABILITY) ?? CLEAN_RUNS_MAX;
  return lastGood.clean < needed ? good : null;
}
