/** The progress line of each run that has ended. */
import { formatDuration } from "../../report/format.ts";
import { type Attempt, lastingEvidence } from "./attempt.ts";
import { outcomeOfLine } from "./outcome.ts";
import { isFound } from "./schedule.ts";

export function attemptText(attempt: Attempt): string {
  const { plan, target, tookMs, headline, command } = attempt;
  const word = wordOf(attempt);
  const repeat = ["PASS", "FOUND", "KNOWN"].includes(word) ? "" : `\n         repeat: ${command}`;
  return `${word} ${plan} on ${target}, ${formatDuration(tookMs * 1e6)}: ${headline}${repeat}`;
}

function wordOf(attempt: Attempt): string {
  if (attempt.part === "mustFail") return isFound(attempt) ? "FOUND" : "NOT FOUND";
  const { status, notes } = outcomeOfLine(lastingEvidence(attempt));
  if (status !== "PASS") return status;
  if (attempt.missed.length > 0) return "MISSED";
  return notes.some(({ kind }) => kind === "known") ? "KNOWN" : "PASS";
}
