/** Timed runs on a node that other work shares: their measurements are shown, but decide nothing. */
import { parseThreshold } from "../metrics/thresholds.ts";
import { DEGRADATION_METRIC, type MetricUnit, UNPROVOKED_METRIC } from "../model/metric.ts";
import { type Evidence, sourceName } from "../model/outcome.ts";
import { covers, waive } from "../policy/waivers.ts";
import type { Attempt } from "./attempt.ts";
import { outcomeOfEntry } from "./outcome.ts";
import { type PlanSettings, SELF_CHECKS } from "./suite.ts";

/** A run weighs a threshold on one of these against the measured stalls of its host, so it holds on any node. */
const STABILITY_METRICS: ReadonlyMap<string, MetricUnit> = new Map([
  [DEGRADATION_METRIC, "ns"],
  [UNPROVOKED_METRIC, "count"],
]);

function isOnStability(threshold: string): boolean {
  return typeof parseThreshold(threshold, STABILITY_METRICS) !== "string";
}

/** Whether measurements that need a quiet node can fail the suite or enter its baselines. */
export function isTimed({ part, plan, thresholds, metrics }: PlanSettings): boolean {
  if (SELF_CHECKS.includes(part) || part === "hunts") return false;
  return part === "compare" || metrics.length > 0 || ![...thresholds, ...(plan.thresholds ?? [])].every(isOnStability);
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
  const evidence = attempt.evidence.map((found) =>
    isTiming(found) ? waive("noisy-node", { ...found, summary: `${found.summary} (on a noisy node)` }) : found,
  );
  return { ...attempt, isNoisy: true, evidence, missed, exitCode: outcomeOfEntry(evidence).exitCode };
}
