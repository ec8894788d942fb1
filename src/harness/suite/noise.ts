/** Timed runs on a node that other work shares: their measurements are shown, but decide nothing. */
import type { Evidence } from "../model/outcome.ts";
import { thresholdSubject } from "../model/verdict.ts";
import type { Attempt } from "./attempt.ts";
import { outcomeOfEntry } from "./outcome.ts";
import { type PlanSettings, SELF_CHECKS } from "./suite.ts";

/** Whether the plan's measurements can fail the suite or enter its baselines. */
export function isTimed({ part, plan, thresholds, metrics }: PlanSettings): boolean {
  if (SELF_CHECKS.includes(part)) return false;
  return part === "compare" || thresholds.length + metrics.length + (plan.thresholds?.length ?? 0) > 0;
}

/**
 * Marks a run as noisy. Regressions, and the missed thresholds that a slow host can explain, become warnings; all other
 * failures still count.
 */
export function asNoisy(attempt: Attempt): Attempt {
  const { missedBeyondTiming: missed = [] } = attempt;
  const isTiming = ({ kind, subject }: Evidence): boolean =>
    (kind === "threshold" && !missed.map(thresholdSubject).includes(subject)) ||
    kind === "regression" ||
    (kind === "inconclusive" && subject.startsWith(thresholdSubject("")));
  if (!attempt.evidence.some(isTiming)) return { ...attempt, isNoisy: true };
  const evidence = attempt.evidence.map(
    (one): Evidence => (isTiming(one) ? { ...one, kind: "warning", summary: `${one.summary} (on a noisy node)` } : one),
  );
  return { ...attempt, isNoisy: true, evidence, missed, exitCode: outcomeOfEntry(evidence).exitCode };
}
