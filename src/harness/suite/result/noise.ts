/** Timed runs on a node that other work shares: their measurements are shown, but decide nothing. */
import { MEASURES } from "../../metrics/measures.ts";
import { parseThreshold } from "../../metrics/thresholds.ts";
import { joinMetricName, type MetricUnit, WHOLE_RUN } from "../../model/metric.ts";
import { type Evidence, sourceName } from "../../model/outcome.ts";
import { PHRASES } from "../../model/released.ts";
import { amended } from "../../model/wording.ts";
import { covers, waive } from "../../policy/waivers.ts";
import type { Attempt } from "../attempt.ts";
import { type PlanSettings, SELF_CHECKS } from "../suite.ts";
import { outcomeOfEntry } from "./outcome.ts";

/** The metrics whose thresholds hold on any node, although they are timed. */
const STABILITY_METRICS: ReadonlyMap<string, MetricUnit> = new Map(
  Object.entries(MEASURES)
    .filter(([, row]) => row.isWeighedAgainstStalls)
    .flatMap(([measure, { subjects, unit }]) =>
      subjects.map((what) => [joinMetricName({ what, where: WHOLE_RUN, measure }), unit] as const),
    ),
);

function isOnStability(threshold: string): boolean {
  return typeof parseThreshold(threshold, STABILITY_METRICS) !== "string";
}

/** Whether measurements that need a quiet node can fail the suite or enter its baselines. */
export function isTimed({ part, plan, thresholds, metrics, comparesPrevious }: PlanSettings): boolean {
  if (SELF_CHECKS.includes(part) || part === "hunts" || part === "conformance") return false;
  if (part === "compare" || comparesPrevious) return true;
  return metrics.length > 0 || ![...thresholds, ...(plan.thresholds ?? [])].every(isOnStability);
}

/**
 * Marks a run as noisy. Regressions, and the missed thresholds that a slow host can explain, become warnings; all other
 * failures still count.
 */
export function asNoisy(attempt: Attempt): Attempt {
  const missed = attempt.missed.filter((text) => isOnStability(text) || attempt.missedBeyondTiming?.includes(text));
  const isTiming = (evidence: Evidence): boolean => {
    if (!covers("noisy-node", evidence)) return false;
    const threshold = sourceName(evidence, "threshold");
    if (threshold === null) return evidence.kind !== "inconclusive";
    return !isOnStability(threshold) && !missed.includes(threshold);
  };
  if (!attempt.evidence.some(isTiming)) return { ...attempt, isNoisy: true };
  const evidence = attempt.evidence.map((found) => (isTiming(found) ? onSharedNode(found) : found));
  return { ...attempt, isNoisy: true, evidence, missed, exitCode: outcomeOfEntry(evidence).exitCode };
}

/** Waives a result that depends on timing, and says why. */
export function onSharedNode(evidence: Evidence): Evidence {
  const explained = amended(evidence, ({ summary }, wording) => ({
    summary: `${summary} (on a ${PHRASES.sharedNode[wording]})`,
  }));
  return waive("noisy-node", explained);
}
