/** Improves the wording of stored texts for display, because scripts rely on their values in JSON. */
import type { Evidence } from "../../model/outcome.ts";

/** Stored texts have several terms for one cause. People are shown those of model/caveats.ts. */
const TERMS: readonly (readonly [stored: string, shown: string])[] = [
  ["The host starved the run", "The host stalled"],
  ["the host was starved", "the host stalled"],
  ["noisy node", "shared node"],
  ["Noisy result:", "The steps disagree:"],
];

export function inPlainTerms(text: string): string {
  return TERMS.reduce((result, [stored, shown]) => result.replaceAll(stored, shown), text);
}

/** `text` is a summary of `evidence`, or a headline that quotes such summaries. */
export function reworded(text: string, evidence: readonly Evidence[] = []): string {
  const rewordings = evidence.flatMap(({ rewording }) => rewording ?? []);
  return inPlainTerms(rewordings.reduce((result, { stored, shown }) => result.replace(stored, () => shown), text));
}

export function shownSummary(evidence: Evidence): string {
  return reworded(evidence.summary, [evidence]);
}

/** `reworded` for a headline or a line of a head, which leaves the caveats of `evidence` to a line of their own. */
export function briefText(text: string, evidence: readonly Evidence[]): string {
  // One phrase can be the start of another.
  const longestFirst = evidence.flatMap(({ caveats = [] }) => caveats).sort((a, b) => b.length - a.length);
  const bare = longestFirst.reduce((result, phrase) => result.replaceAll(`; ${phrase}`, ""), text);
  return reworded(bare, evidence);
}
