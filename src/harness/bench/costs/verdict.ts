/**
 * Decides the limit on one cost. The bursts on one pair of clusters share its leader, heap and page layout, so each
 * pair counts once, and an excess must repeat on fresh clusters.
 */
import { assert } from "../../../base/assert.ts";
import { isWellWithin } from "../../metrics/cost-measures.ts";
import { LARGE } from "../compare/changes.ts";
import type { Decision, Pair } from "../compare/comparison.ts";

export const CONFIRMING_PAIRS = 5;
/** The most pairs that a decision takes: by then, `CONFIRMING_PAIRS` have exceeded the limit, or most have met it. */
export const COST_PAIRS_MAX: number = 2 * CONFIRMING_PAIRS - 1;

/** An erratic cost exceeds its limit by chance in up to a quarter of the pairs, so this many within it clear it. */
const CLEARING_PAIRS = 2;

/** The pairs needed to confirm an improvement. Among a thousand costs, a few are lower in two pairs by chance. */
const IMPROVING_PAIRS = 3;

/** B's value over A's, in each pair that has the metric. */
export function ratiosOf(pairs: readonly Pair[], metric: string): readonly number[] {
  return pairs.flatMap(({ a, b }) => {
    const [before, after] = [a[metric], b[metric]];
    return before === undefined || after === undefined ? [] : after / before;
  });
}

/** "inconclusive" asks for another pair. */
export function decideCost(ratios: readonly number[], factor: number, isErratic: boolean): Decision {
  assert(
    ratios.every((ratio) => ratio > 0 && Number.isFinite(ratio)),
    "the floors keep both values above zero",
  );
  const [first] = ratios;
  if (first === undefined) return "inconclusive";
  if (isErratic && ratios.length > 1) return decideErratic(ratios, factor);
  const beyond = ratios.filter((ratio) => ratio > factor);
  const large = beyond.filter((ratio) => ratio > LARGE.factor).length;
  const within = ratios.length - beyond.length;

  const isConfirmed = beyond.length >= CONFIRMING_PAIRS || large >= LARGE.pairs;
  if (beyond.length > within) return isConfirmed ? "fail" : "inconclusive";
  if (ratios.length === 1) return isWellWithin(first, factor) ? "pass" : "inconclusive";
  // One pair beyond the limit takes two within it to pass, so a single low outlier cannot hide a regression.
  return within > beyond.length ? "pass" : "inconclusive";
}

/** The count that is reached first decides, so that pairs which run for another cost cannot undo a failure. */
function decideErratic(ratios: readonly number[], factor: number): Decision {
  let [beyond, within] = [0, 0];
  for (const ratio of ratios) {
    if (ratio > factor) beyond++;
    else within++;
    if (beyond === CONFIRMING_PAIRS) return "fail";
    if (within === CLEARING_PAIRS) return "pass";
  }
  return "inconclusive";
}

/**
 * Whether B is better by more than the limit's `factor`. "open" asks for another pair. An improvement decides no
 * outcome, so it gets no further pair once one has contradicted it, and none for an erratic cost.
 */
export function decideImprovement(
  ratios: readonly number[],
  factor: number,
  isErratic: boolean,
): "confirmed" | "open" | "absent" {
  if (isErratic) return "absent";
  const better = ratios.filter((ratio) => ratio < 1 / factor).length;
  if (better >= IMPROVING_PAIRS && better > ratios.length / 2) return "confirmed";
  return better === ratios.length ? "open" : "absent";
}
