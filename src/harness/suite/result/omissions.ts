/** Evidence that a suite run was compared with only a part of its history, which can hide an old regression. */

import type { Evidence } from "../../model/outcome.ts";
import { REMARK } from "../../model/qualifiers.ts";
import type { HistoryGate } from "../../model/suite-run.ts";
import { ignoredLinesText, type SuiteHistory, skippedLinesText } from "../../stored/suite-history.ts";

const SUBJECT = "history";
const HEAP_ADVICE = "Give Node a larger heap, as with `NODE_OPTIONS=--max-old-space-size=4096`, and run again.";

/**
 * The fixed limits cut a history in the same place on every host, so they are worth a warning. The heap does not, so
 * it leaves a suite run without a verdict if the history could have failed it.
 */
export function omissionEvidence(history: SuiteHistory, gate: HistoryGate | undefined): readonly Evidence[] {
  const { unreadableLines, ignoredLines, isCutByHeap } = history;
  const evidence: Evidence[] = [];
  // A line that a crash has torn stays in the file for good, so it must not be prominent in every later result.
  if (unreadableLines.length > 0)
    evidence.push({ subject: SUBJECT, kind: "warning", summary: skippedLinesText(unreadableLines), ...REMARK });
  if (ignoredLines === undefined) return evidence;
  const ignored = { subject: SUBJECT, summary: ignoredLinesText(history) };
  const isGated = gate !== undefined && (gate.failsOnRegression || gate.thresholds.length > 0);
  if (isCutByHeap && isGated)
    return [...evidence, { ...ignored, kind: "inconclusive", cause: "not-comparable", advice: HEAP_ADVICE }];
  return [...evidence, { ...ignored, kind: "warning" }];
}
