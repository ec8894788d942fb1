/** Writes the `known` entries that would accept a suite's failures, for `--known FILE`. */
import { Document } from "yaml";
import type { AcceptingEntry, SuiteEntry } from "../../model/suite-run.ts";
import { redact } from "../../secrets/known.ts";
import type { NextStep } from "../document/result.ts";

/** The most entries that are printed. `acceptedBy` in the JSON has all of them. */
const PRINTED_MAX = 50;

/** The advice with the lines to paste. Empty if no failure can be accepted. */
export function acceptingSteps(runs: readonly SuiteEntry[]): readonly NextStep[] {
  // Quoting could hide a secret from a later redaction.
  const lines = [...new Set(runs.flatMap(({ acceptedBy = [] }) => redact(acceptedBy).map(entryLine)))];
  if (lines.length === 0) return [];
  const more = lines.length > PRINTED_MAX ? [`# and ${lines.length - PRINTED_MAX} more: see acceptedBy in --json`] : [];
  const hasLimit = runs.some(({ acceptedBy = [] }) => acceptedBy.some(({ limit }) => limit !== undefined));
  const margin = hasLimit ? " (each limit is the measured ratio plus room for noise)" : "";
  const text = `To accept a failure, copy its line into a file, and pass the file with \`--known FILE\`${margin}:`;
  return [{ text, command: [...lines.slice(0, PRINTED_MAX), ...more].join("\n") }];
}

export function entryLine(entry: AcceptingEntry): string {
  return `- ${new Document(entry, { flow: true }).toString({ lineWidth: 0 }).trim()}`;
}
