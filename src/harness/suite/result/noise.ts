/** Timed runs on a node that other work shares: their measurements are shown, but decide nothing. */

import { type Evidence, sourceName, withSuffix } from "../../model/outcome.ts";
import { covers, waive } from "../../policy/waivers.ts";
import type { Attempt } from "../attempt.ts";
import { outcomeOfEntry } from "./outcome.ts";
import { isOnStability } from "./stability.ts";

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
  const explained = withSuffix(evidence, " (on a shared node)");
  return waive("noisy-node", explained);
}
