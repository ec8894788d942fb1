/** Improves the wording of stored texts for display, because scripts rely on their values in JSON. */
import type { Evidence } from "../../model/outcome.ts";

/** `text` is a summary of `evidence`, or a headline that quotes such summaries. */
export function reworded(text: string, evidence: readonly Evidence[] = []): string {
  return evidence
    .flatMap(({ rewording }) => rewording ?? [])
    .reduce((result, { stored, shown }) => result.replace(stored, () => shown), text);
}

export function shownSummary(evidence: Evidence): string {
  return reworded(evidence.summary, [evidence]);
}
