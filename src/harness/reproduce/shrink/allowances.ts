/**
 * Keeps the shrinking of a liveness failure from ending at a plan that a correct store cannot pass. Errors that the
 * original plan allows or avoids have the same identity as those of the bug.
 */

import { sum } from "../../../base/sum.ts";
import { ERROR_RATE_MAX } from "../../checks/liveness/allowances.ts";
import { ERRORS_MIN } from "../../checks/liveness/error-limits.ts";
import { seeksCapacity } from "../../checks/liveness/error-rates.ts";
import { measureOf } from "../../metrics/measures.ts";
import { readThresholds } from "../../metrics/thresholds.ts";
import { listDeadlineMsOf, type Phase, type Plan } from "../../model/plan.ts";
import { effectiveSettings } from "../../plan/effective-settings.ts";
import type { ShrinkOptions } from "./shrink.ts";

/**
 * The recovery probe can fail a plan that sends next to nothing, but a correct store would be inconclusive there. This
 * many requests are enough for the checks, also with random arrivals.
 */
const REQUESTS_MIN = 3 * ERRORS_MIN;

/** Returns the options with which no candidate demands more of the store than the original, or is too short. */
export function keepingAllowances(options: ShrinkOptions): ShrinkOptions {
  const { plan: original, linesOf, adjust = (plan) => plan } = options;
  const requestsMin = Math.min(REQUESTS_MIN, plannedRequests(original));
  return {
    ...options,
    adjust: (plan) => withErrorThresholds(adjust(plan), original),
    linesOf: (plan) => (demandsMore(plan, original) || plannedRequests(plan) < requestsMin ? null : linesOf(plan)),
  };
}

/** Restores the thresholds that raise the limit on errors, except those of a phase, fault or operation that is gone. */
export function withErrorThresholds(plan: Plan, original: Plan): Plan {
  // A generated name changes when another fault goes. The threshold then stays, and makes the candidate invalid.
  const hasRenamedFault = plan.faults.some(({ name }) => !original.faults.some((fault) => fault.name === name));
  const thresholds = (original.thresholds ?? []).filter((threshold) =>
    allowsErrors({ ...(hasRenamedFault ? original : plan), thresholds: [threshold] }),
  );
  return { ...plan, thresholds };
}

function allowsErrors(plan: Plan): boolean {
  return readThresholds(plan).thresholds.some(
    ({ figure, comparison, limit }) =>
      measureOf(figure)?.isErrorRate && comparison.startsWith("<") && limit > ERROR_RATE_MAX,
  );
}

/** A closed loop sends as many as the store serves. */
function plannedRequests({ phases }: Plan): number {
  const counts = phases.map(({ loop, durationMs }) => {
    if (loop.kind === "closed") return Infinity;
    const meanPerSecond = (loop.ratePerSecond + (loop.to ?? loop.ratePerSecond)) / 2;
    return (meanPerSecond * durationMs) / 1000;
  });
  return sum(counts);
}

function demandsMore(plan: Plan, original: Plan): boolean {
  if (plan.clients.deadlineMs < original.clients.deadlineMs) return true;
  if (plan["kubernetes"] != null && listDeadlineMsOf(plan) < listDeadlineMsOf(original)) return true;
  if (effectiveSettings(plan).electionTimeoutMs < effectiveSettings(original).electionTimeoutMs) return true;
  return plan.phases.some((phase) => holdsRampRate(phase, original));
}

/** A ramp may overload the store, but a constant rate from further up that ramp may not. */
function holdsRampRate(phase: Phase, original: Plan): boolean {
  const before = original.phases.find(({ name }) => name === phase.name)?.loop;
  if (before?.kind !== "open" || phase.loop.kind !== "open" || seeksCapacity(phase)) return false;
  return phase.loop.ratePerSecond > before.ratePerSecond;
}
