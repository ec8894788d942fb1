/** The progress line that is printed when a run of a suite ends. */

import { EXIT } from "../../model/exit.ts";
import { formatDuration } from "../../model/format.ts";
import { headlineOf } from "../../model/outcome.ts";
import { qualifiedSummary } from "../../report/text/caveats.ts";
import { type Attempt, lastingEvidence } from "../attempt.ts";
import { outcomeOfEntry } from "../result/outcome.ts";
import { detectedBug } from "../schedule.ts";

export function attemptText(attempt: Attempt): string {
  const { plan, tookMs, command } = attempt;
  const target = attempt.isPrevious ? `the previous build, ${attempt.target}` : attempt.target;
  const word = wordOf(attempt);
  // A run does not know the baseline thresholds, so its own headline may report a pass.
  const unnamed = word === "MISSED" && attempt.exitCode === EXIT.pass;
  const repeat = ["PASS", "FOUND", "KNOWN"].includes(word) ? "" : `\n         repeat: ${command}`;
  const shrink = attempt.shrinkCommand === undefined ? "" : `\n         shrink: ${attempt.shrinkCommand}`;
  const reason = reasonOf(attempt);
  return `${word} ${plan} on ${target}, ${formatDuration(tookMs * 1e6)}: ${unnamed ? attempt.missed.join(", ") : reason}${repeat}${shrink}`;
}

/** A run does not know which failures the suite lists, so its own headline may name one that decides nothing. */
function reasonOf(attempt: Attempt): string {
  const { evidence, headline, missed } = attempt;
  const known = evidence.filter(({ kind }) => kind === "known").map(qualifiedSummary);
  if (known.length === 0) return headline;
  return headlineOf(outcomeOfEntry(lastingEvidence(attempt)), missed.join(", ") || known.join("; "));
}

function wordOf(attempt: Attempt): string {
  if (attempt.part === "mustFail") return detectedBug(attempt) ? "FOUND" : "NOT FOUND";
  const { status, notes } = outcomeOfEntry(lastingEvidence(attempt));
  if (status !== "PASS") return status;
  if (attempt.missed.length > 0) return "MISSED";
  return notes.some(({ kind }) => kind === "known") ? "KNOWN" : "PASS";
}
