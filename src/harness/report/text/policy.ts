/** Puts an outcome's doubts and waivers into sentences. Every output shows them. */

import { addCoverage, coverageText, type ExcusingFaults } from "../../model/coverage.ts";
import { DOUBTS, type DoubtCause } from "../../model/doubts.ts";
import { clip, formatCount, plural } from "../../model/format.ts";
import type { Evidence, Outcome } from "../../model/outcome.ts";
import { WAIVERS } from "../../policy/waivers.ts";
import { redact } from "../../secrets/known.ts";

const CAUSES_MAX = 2;
const LEFT_OUT_MAX = 3;
/** A run that ends for one of these causes skips its remaining load and its final reads. */
const EARLY_ENDS: readonly DoubtCause[] = ["near-quota", "ended-early", "preload-failed"];
const EFFECTS_OF_EARLY_END: readonly DoubtCause[] = ["missing-data", "nothing-to-check", "too-few-samples"];
const EXAMPLE_MAX_CHARACTERS = 140;

/** For example "Waived: a failure that is listed as known (3 times)". Null if nothing was waived. */
export function waivedText({ waived = [], notes }: Outcome): string | null {
  // What faults explain is shown as a share.
  const counted = waived.filter(({ by }) => by !== "explained-by-fault");
  if (counted.length === 0) return null;
  const times = (count: number): string => (count === 1 ? "" : ` (${formatCount(count)} times)`);
  const phrases = counted.map(({ by, count }) => WAIVERS[by].shown + times(count));
  const leftOut = notes.filter((note) => note.waived?.by === "default-check").map(({ summary }) => redact(summary));
  return [`Waived: ${phrases.join("; ")}`, ...[...new Set(leftOut)].slice(0, LEFT_OUT_MAX)].join(". ");
}

/** A line each for the causes of an INCONCLUSIVE outcome, the waivers, and what faults have left to check, if any. */
export function policyLines(outcome: Outcome, areDoubtsExplained = false): readonly string[] {
  return [
    causesText(outcome, areDoubtsExplained),
    waivedText(outcome),
    waivedFailureText(outcome),
    availabilityText(outcome),
  ].filter((line) => line !== null);
}

/** The evidence that gets a line of its own. `policyLines` sums up the rest. */
export function itemized(evidence: readonly Evidence[]): readonly Evidence[] {
  return evidence.filter(({ coverage }) => coverage === undefined);
}

/** Names a known failure that was waived, so that the waiver cannot seem to cover the headline's. */
function waivedFailureText({ notes }: Outcome): string | null {
  const [first, ...others] = notes.filter(({ waived }) => waived?.by === "deviation" || waived?.by === "known-failure");
  if (first === undefined) return null;
  // A secret that was cut could no longer be redacted.
  const summary = clip(redact(first.summary).replaceAll("\n", " "), EXAMPLE_MAX_CHARACTERS);
  return `${others.length === 0 ? "The" : "The first"} known failure: ${summary}`;
}

/** Null beside a violation or a crash, which is a failure however much else was checked. */
function availabilityText({ notes, reasons }: Outcome): string | null {
  const all = notes.flatMap(({ coverage }) => coverage ?? []);
  if (all.length === 0 || reasons.some(({ kind }) => kind === "violation" || kind === "crash")) return null;
  const total = all.reduce(addCoverage);
  if (total.lacksPromise === true)
    return `${coverageText(total)}; faults excused every error, because the target file has no \`availability.mayLose\``;
  if (total.excusedBy !== undefined && total.checkedRequests < total.requests)
    return `${coverageText(total)}; ${excusedText(total.excusedBy)}`;
  const isShort = total.runs === 1 && total.runsWithFailover + total.runsWithLoadAfterFaults === 0;
  return coverageText(total) + (isShort ? "; that needs a long leader fault and a longer load" : "");
}

function excusedText({ fault, otherFaults, isFloorChecked }: ExcusingFaults): string {
  const faults = otherFaults === 0 ? fault : `${fault} and ${plural(otherFaults, "other fault")}`;
  return `${faults} excused the rest${isFloorChecked ? ", but a connected majority had to commit" : ""}`;
}

/**
 * The first causes of an INCONCLUSIVE outcome. Doubts beside a failure, an error or a signal usually follow from it, so
 * their causes would only distract. So would what an early end has left undone.
 */
export function causesOf({ reasons }: Outcome): readonly DoubtCause[] {
  if (reasons.some(({ kind }) => kind !== "inconclusive")) return [];
  const causes = [...new Set(reasons.flatMap(({ cause }) => cause ?? []))];
  const effects = causes.some((cause) => EARLY_ENDS.includes(cause)) ? EFFECTS_OF_EARLY_END : [];
  return causes.filter((cause) => !effects.includes(cause)).slice(0, CAUSES_MAX);
}

function causesText(outcome: Outcome, isExplained: boolean): string | null {
  const meanings = causesOf(outcome).map((cause) => DOUBTS[cause].meaning.replaceAll("`", ""));
  if (meanings.length === 0) return null;
  return ["This is neither a pass nor a failure.", ...(isExplained ? [] : meanings)].join(" ");
}
