/** Timed runs on a node that other work shares: their measurements are shown, but decide nothing. */
import { type Evidence, sourceName } from "../model/outcome.ts";
import { covers, waive } from "../model/waivers.ts";
import type { Attempt } from "./attempt.ts";
import { outcomeOfEntry } from "./outcome.ts";
import { type PlanSettings, SELF_CHECKS } from "./suite.ts";

/** Whether the plan's measurements can fail the suite or enter its baselines. */
export function isTimed({ part, plan, thresholds, metrics }: PlanSettings): boolean {
  if (SELF_CHECKS.includes(part) || part === "hunts") return false;
  return part === "compare" || thresholds.length + metrics.length + (plan.thresholds?.length ?? 0) > 0;
}

/**
 * Marks a run as noisy. Regressions, and the missed thresholds that a slow host can explain, become warnings; all other
 * failures still count.
 */
export function asNoisy(attempt: Attempt): Attempt {
  const { missedBeyondTiming: missed = [] } = attempt;
  const isTiming = (evidence: Evidence): boolean => {
    if (!covers("noisy-node", evidence)) return false;
    const threshold = sourceName(evidence, "threshold");
    return evidence.kind === "inconclusive" ? threshold !== null : !missed.some((text) => text === threshold);
  };
  if (!attempt.evidence.some(isTiming)) return { ...attempt, isNoisy: true };
  const evidence = attempt.evidence.map((found) =>
    isTiming(found) ? waive("noisy-node", { ...found, summary: `${found.summary} (on a noisy node)` }) : found,
  );
  return { ...attempt, isNoisy: true, evidence, missed, exitCode: outcomeOfEntry(evidence).exitCode };
}
