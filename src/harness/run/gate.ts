/** Adds a run's thresholds to the verdict of its checks. */
import { amendVerdict } from "../checks/verdict.ts";
import type { Interval } from "../metrics/intervals.ts";
import { splitMetricName, standardName, WHOLE_RUN } from "../model/metric.ts";
import type { Evidence } from "../model/outcome.ts";
import type { Phase } from "../model/plan.ts";
import type { ThresholdResult } from "../model/threshold.ts";
import { thresholdSubject, type Verdict } from "../model/verdict.ts";
import { measuredText } from "../report/threshold-text.ts";

const KINDS = { met: "pass", missed: "threshold", inconclusive: "inconclusive" } as const;
/** Measures that more data can only raise. */
const MAXIMA: readonly string[] = ["max", "outage", "staleness", "memory"];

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

/**
 * The results of an interrupted run, whose measured `stretches` are given. Part of an interval decides no threshold on
 * the whole of it, unless a maximum has already exceeded its limit.
 */
export function afterInterrupt(
  results: readonly ThresholdResult[],
  phases: readonly Phase[],
  stretches: readonly Interval[],
): readonly ThresholdResult[] {
  const cut = new Set<string>();
  for (const { name, durationMs } of phases.filter(({ measured }) => measured)) {
    const own = stretches.filter(({ phase }) => phase.name === name);
    if (own.reduce((sum, { startNs, endNs }) => sum + endNs - startNs, 0) >= durationMs * 1e6) continue;
    cut.add(WHOLE_RUN).add(own.at(-1)?.name ?? WHOLE_RUN);
  }
  return results.map((result) => {
    const { where = "", measure = "" } = splitMetricName(standardName(result.figure)) ?? {};
    const isExceeded = result.verdict === "missed" && result.comparison.startsWith("<") && MAXIMA.includes(measure);
    if (result.verdict === "inconclusive" || isExceeded || !cut.has(where)) return result;
    return { ...result, verdict: "inconclusive", reason: "the run was interrupted" };
  });
}
