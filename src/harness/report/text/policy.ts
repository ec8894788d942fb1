/** Names an outcome's doubts and waivers in the words that the guide to verdicts explains. Every output shows them. */
import { addCoverage, coverageText } from "../../model/coverage.ts";
import { formatCount } from "../../model/format.ts";
import type { Evidence, Outcome } from "../../model/outcome.ts";

/** For example "Waived: deviation (3), known-failure (1)". Null if nothing was waived. */
export function waivedText({ waived = [] }: Outcome): string | null {
  // What faults explain is shown as a share.
  const counted = waived.filter(({ by }) => by !== "explained-by-fault");
  if (counted.length === 0) return null;
  return `Waived: ${counted.map(({ by, count }) => `${by} (${formatCount(count)})`).join(", ")}`;
}

/** A line each for the causes of an INCONCLUSIVE outcome, the waivers, and what faults have left to check, if any. */
export function policyLines(outcome: Outcome): readonly string[] {
  return [causesText(outcome), waivedText(outcome), availabilityText(outcome)].filter((line) => line !== null);
}

/** The evidence that gets a line of its own. `policyLines` sums up the rest. */
export function itemized(evidence: readonly Evidence[]): readonly Evidence[] {
  return evidence.filter(({ coverage }) => coverage === undefined);
}

function availabilityText({ notes }: Outcome): string | null {
  const all = notes.flatMap(({ coverage }) => coverage ?? []);
  return all.length === 0 ? null : coverageText(all.reduce(addCoverage));
}

/** Doubts beside a failure, an error or a signal usually follow from it, so their causes would only distract. */
function causesText({ reasons }: Outcome): string | null {
  if (reasons.length === 0 || reasons.some(({ kind }) => kind !== "inconclusive")) return null;
  const causes = [...new Set(reasons.map(({ cause }) => cause))];
  return `${causes.length === 1 ? "Cause" : "Causes"}: ${causes.join(", ")}`;
}
