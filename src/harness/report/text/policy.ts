/** Names an outcome's doubts and waivers in the words that the guide to verdicts explains. Every output shows them. */
import { formatCount } from "../../model/format.ts";
import type { Outcome } from "../../model/outcome.ts";

/** For example "Waived: deviation (3), known-failure (1)". Null if nothing was waived. */
export function waivedText({ waived }: Outcome): string | null {
  if (waived === undefined) return null;
  return `Waived: ${waived.map(({ by, count }) => `${by} (${formatCount(count)})`).join(", ")}`;
}

/** A line with the causes of an INCONCLUSIVE outcome, and one with the waivers, where there are any. */
export function policyLines(outcome: Outcome): readonly string[] {
  return [causesText(outcome), waivedText(outcome)].filter((line) => line !== null);
}

/** Doubts beside a failure, an error or a signal usually follow from it, so their causes would only distract. */
function causesText({ reasons }: Outcome): string | null {
  if (reasons.length === 0 || reasons.some(({ kind }) => kind !== "inconclusive")) return null;
  const causes = [...new Set(reasons.map(({ cause }) => cause))];
  return `${causes.length === 1 ? "Cause" : "Causes"}: ${causes.join(", ")}`;
}
