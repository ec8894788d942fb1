/** Puts an outcome's doubts and waivers into sentences. Every output shows them. */
import { addCoverage, coverageText } from "../../model/coverage.ts";
import { DOUBTS, type DoubtCause } from "../../model/doubts.ts";
import { formatCount } from "../../model/format.ts";
import type { Evidence, Outcome } from "../../model/outcome.ts";
import { WAIVERS } from "../../policy/waivers.ts";

const CAUSES_MAX = 2;

/** For example "Waived: a failure that is listed as known (3 times)". Null if nothing was waived. */
export function waivedText({ waived = [] }: Outcome): string | null {
  // What faults explain is shown as a share.
  const counted = waived.filter(({ by }) => by !== "explained-by-fault");
  if (counted.length === 0) return null;
  const times = (count: number): string => (count === 1 ? "" : ` (${formatCount(count)} times)`);
  return `Waived: ${counted.map(({ by, count }) => WAIVERS[by].shown + times(count)).join("; ")}`;
}

/** A line each for the causes of an INCONCLUSIVE outcome, the waivers, and what faults have left to check, if any. */
export function policyLines(outcome: Outcome, areDoubtsExplained = false): readonly string[] {
  return [causesText(outcome, areDoubtsExplained), waivedText(outcome), availabilityText(outcome)].filter(
    (line) => line !== null,
  );
}

/** The evidence that gets a line of its own. `policyLines` sums up the rest. */
export function itemized(evidence: readonly Evidence[]): readonly Evidence[] {
  return evidence.filter(({ coverage }) => coverage === undefined);
}

function availabilityText({ notes }: Outcome): string | null {
  const all = notes.flatMap(({ coverage }) => coverage ?? []);
  return all.length === 0 ? null : coverageText(all.reduce(addCoverage));
}

/**
 * The first causes of an INCONCLUSIVE outcome. Doubts beside a failure, an error or a signal usually follow from it, so
 * their causes would only distract.
 */
export function causesOf({ reasons }: Outcome): readonly DoubtCause[] {
  if (reasons.some(({ kind }) => kind !== "inconclusive")) return [];
  return [...new Set(reasons.flatMap(({ cause }) => cause ?? []))].slice(0, CAUSES_MAX);
}

function causesText(outcome: Outcome, isExplained: boolean): string | null {
  const meanings = causesOf(outcome).map((cause) => DOUBTS[cause].meaning.replaceAll("`", ""));
  if (meanings.length === 0) return null;
  return ["This is neither a pass nor a failure.", ...(isExplained ? [] : meanings)].join(" ");
}
