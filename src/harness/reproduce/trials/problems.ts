/** What needs attention in a trial: its failures, and the ways in which it proves too little. */
import type { Unverified } from "../../model/events.ts";
import { type Failure, failureKey, failureName, failureText } from "../../model/failure.ts";
import { failuresIn, type Outcome } from "../../model/outcome.ts";
import type { Verdict } from "../../model/verdict.ts";

/** Why a run that proves too little is worth keeping and repeating. */
export type TrialDoubt =
  /** `unresponsive`: too few requests succeeded to check anything, because the store hung or the host is overloaded. */
  | { readonly kind: "inconclusive"; readonly cause: "unresponsive" | "no-verdict" | "harness-failed" }
  /** The trial would have had a liveness failure, had the host not stalled. The stall may hide a real bug. */
  | { readonly kind: "inconclusive"; readonly cause: "host-stall" }
  | { readonly kind: "inconclusive"; readonly cause: "undecided"; readonly check: string };

/** What a hunt counts as one of its `kinds`. */
export type TrialProblem = Failure | TrialDoubt;

/** The few requests of a quiet phase may all fall into one restart. */
const SILENT_REQUESTS_MIN = 5;

/** These names are values in `hunt --json`, and must stay as they are. */
const DOUBT_NAMES = {
  unresponsive: "too little was answered",
  "no-verdict": "no verdict",
  "harness-failed": "faultline or a plugin failed",
  "host-stall": "failure excused by a stall of the host",
} as const;

/** The causes of an unverified fault that has waited in vain for the cluster. */
const TIMEOUTS = ["restart-timeout", "membership-timeout"] as const;

type UnverifiedFault = Unverified & { readonly fault: string };

export function isViolationOrCrash({ kind }: Failure): boolean {
  return kind !== "liveness";
}

/**
 * The failures of a run's evidence, the most severe first. For a trial, a fault that timed out waiting for the cluster
 * is one too, unless the host stalled.
 */
export function failuresOf({ outcome }: Verdict, unverified: readonly UnverifiedFault[] = []): readonly Failure[] {
  const unexcused = unverified.filter((fault) => !isExcusedByStall(fault, outcome));
  const timeouts = TIMEOUTS.filter((cause) => unexcused.some((fault) => fault.cause === cause)).map(
    (cause): Failure => ({ kind: "liveness", cause }),
  );
  const harmful = failuresIn(outcome.reasons.filter(({ harm }) => harm !== "difference"));
  const differences = failuresIn(outcome.reasons.filter(({ harm }) => harm === "difference"));
  const outages = harmful.filter((failure) => !isViolationOrCrash(failure));
  const worst = harmful.filter(isViolationOrCrash);
  // A timeout alone is only a doubt of the run, so it does not go before the failure that the headline names.
  if (outages.length === 0) return [...worst, ...differences, ...timeouts];
  return [...worst, ...timeouts, ...outages, ...differences];
}

function isExcusedByStall({ fault }: UnverifiedFault, { reasons }: Outcome): boolean {
  return reasons.some((reason) => reason.cause === "host-stall" && reason.fault === fault);
}

function hasExcusedFailure(outcome: Outcome, unverified: readonly UnverifiedFault[]): boolean {
  if (outcome.reasons.some(({ waived }) => waived?.by === "stalled-host")) return true;
  return unverified.some(
    (fault) => TIMEOUTS.some((cause) => cause === fault.cause) && isExcusedByStall(fault, outcome),
  );
}

export function doubtsOf(
  { checks, silentPhases = [], outcome }: Verdict,
  unverified: readonly UnverifiedFault[] = [],
): readonly TrialDoubt[] {
  const doubts: TrialDoubt[] = [];
  if (outcome.reasons.some(({ cause }) => cause === "harness-failed"))
    doubts.push({ kind: "inconclusive", cause: "harness-failed" });
  for (const { check, verdict, judged } of checks)
    if (verdict === "unknown" && judged !== 0) doubts.push({ kind: "inconclusive", cause: "undecided", check });
  const idle = idleChecksOf({ checks }).length;
  if (idle > 0 && (idle === checks.length || silentPhases.some(({ requests }) => requests >= SILENT_REQUESTS_MIN)))
    doubts.push({ kind: "inconclusive", cause: "unresponsive" });
  if (hasExcusedFailure(outcome, unverified)) doubts.push({ kind: "inconclusive", cause: "host-stall" });
  return doubts;
}

/** The checks that had nothing to check. That is normal for a short random plan, which may not exercise every check. */
export function idleChecksOf({ checks }: Pick<Verdict, "checks">): readonly string[] {
  return checks.filter(({ verdict, judged }) => verdict === "unknown" && judged === 0).map(({ check }) => check);
}

export function isDoubt(problem: TrialProblem): problem is TrialDoubt {
  return problem.kind === "inconclusive";
}

export function isStall(problem: TrialProblem): boolean {
  return isDoubt(problem) && problem.cause === "host-stall";
}

/** The name in JSON. */
export function problemName(problem: TrialProblem): string {
  if (!isDoubt(problem)) return failureName(problem);
  return problem.cause === "undecided" ? `${problem.check} undecided` : DOUBT_NAMES[problem.cause];
}

/** The key in the findings of hunts. */
export function problemKey(problem: TrialProblem): string {
  return isDoubt(problem) ? problemName(problem) : failureKey(problem);
}

/** The name as it is shown to the user. */
export function problemText(problem: TrialProblem): string {
  if (!isDoubt(problem)) return failureText(problem);
  return problem.cause === "unresponsive" ? "too few successful requests" : problemName(problem);
}
