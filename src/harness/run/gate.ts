/** Adds a run's thresholds to the verdict of its checks. */
import { amendVerdict } from "../checks/verdict.ts";
import type { Evidence } from "../model/outcome.ts";
import type { ThresholdResult } from "../model/threshold.ts";
import { thresholdSubject, type Verdict } from "../model/verdict.ts";
import { measuredText } from "../report/threshold-text.ts";

const KINDS = { met: "pass", missed: "threshold", inconclusive: "inconclusive" } as const;

/** The verdict with the results of the plan's thresholds, and the outcome that follows from both. */
export function gate(verdict: Verdict, results: readonly ThresholdResult[]): Verdict {
  if (results.length === 0) return verdict;
  return { ...amendVerdict(verdict, results.map(thresholdEvidence)), thresholds: results };
}

/** One threshold's result as evidence for an outcome. */
export function thresholdEvidence(result: ThresholdResult): Evidence {
  const state = result.verdict === "inconclusive" ? "not decided" : result.verdict;
  return {
    subject: thresholdSubject(result.text),
    kind: KINDS[result.verdict],
    summary: `Threshold ${state}: ${result.text}, measured: ${measuredText(result)}`,
  };
}
