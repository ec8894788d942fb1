/** Timed runs on a node that other work shares: their measurements are shown, but decide nothing. */
import { type Evidence, sourceName } from "../model/outcome.ts";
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
  const isTiming = (one: Evidence): boolean =>
    (one.kind === "threshold" && !missed.some((text) => text === sourceName(one, "threshold"))) ||
    one.kind === "regression" ||
    (one.kind === "inconclusive" && one.source?.type === "threshold");
  if (!attempt.evidence.some(isTiming)) return { ...attempt, isNoisy: true };
  const evidence = attempt.evidence.map(
    (one): Evidence => (isTiming(one) ? { ...one, kind: "warning", summary: `${one.summary} (on a noisy node)` } : one),
  );
  return { ...attempt, isNoisy: true, evidence, missed, exitCode: outcomeOfEntry(evidence).exitCode };
}
