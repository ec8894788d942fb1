/**
 * Decides which runs of a suite are repeated because the host stalled. Everything follows from the order and the seeds
 * of the finished runs, so a resumed suite run, a shard and a pod need no state of their own.
 */
import { type Evidence, statusOf, withPrefix } from "../../model/outcome.ts";
import { covers, WAIVER_LIMITS, waive } from "../../policy/waivers.ts";
import { type Attempt, lastingEvidence } from "../attempt.ts";
import { kindOfRun } from "../kinds/catalogue.ts";

/** The runs of one plan on one target, in order. */
export interface JobRuns {
  /** The runs that count. */
  readonly ended: readonly Attempt[];
  /** The runs that a retry has replaced, with their doubts waived. */
  readonly superseded: readonly Attempt[];
}

/** Whether a measured stall of the host left something in the run undecided. */
export function hasStalled({ evidence }: Attempt): boolean {
  return evidence.some(({ kind, cause }) => kind === "inconclusive" && cause === "host-stall");
}

/** The run that must be repeated next, with the same seed. Null if there is none. */
export function pendingRetry({ ended, superseded }: JobRuns): Attempt | null {
  const last = ended.at(-1);
  if (last === undefined || !isOnlyStalled(last) || last.missed.length > 0) return null;
  return retriesOf(last, superseded) < WAIVER_LIMITS.retries ? last : null;
}

/** Sorts all runs of one plan on one target. A run's doubts are waived only once the run that follows it has ended. */
export function applyRetries(attempts: readonly Attempt[]): JobRuns {
  const ended: Attempt[] = [];
  const superseded: Attempt[] = [];
  for (const [i, attempt] of attempts.entries()) {
    const next = attempts[i + 1];
    if (next?.seed === attempt.seed && pendingRetry({ ended: [attempt], superseded }) !== null) {
      const number = retriesOf(attempt, superseded) + 1;
      superseded.push(withStallWaived(attempt, `Attempt ${number} with seed ${attempt.seed} was retried`));
    } else if (isOnlyStalled(attempt) && wasMeasuredAgain(attempt, next)) {
      // Its missed thresholds still count as one of the plan's measurements.
      ended.push(withStallWaived(attempt, `The run with seed ${attempt.seed} was measured again`));
    } else ended.push(attempt);
  }
  return { ended, superseded };
}

/**
 * Whether nothing but a stall and missed thresholds keeps the run from passing. With any other problem, a retry could
 * hide a bug that does not occur every time.
 */
export function isOnlyStalled(attempt: Attempt): boolean {
  if (!kindOfRun(attempt).isRetried || !hasStalled(attempt)) return false;
  return lastingEvidence(attempt).every(
    (evidence) => statusOf(evidence.kind) === "PASS" || covers("retried-run", evidence),
  );
}

/** Whether `next` measured this run's missed thresholds again. In a search, only the same seed has the same faults. */
function wasMeasuredAgain({ part, seed, missed }: Attempt, next: Attempt | undefined): boolean {
  return missed.length > 0 && next !== undefined && (part !== "search" || next.seed === seed);
}

function retriesOf({ seed }: Attempt, superseded: readonly Attempt[]): number {
  return superseded.filter((earlier) => earlier.seed === seed).length;
}

function withStallWaived(attempt: Attempt, label: string): Attempt {
  const waived = (evidence: Evidence): Evidence =>
    covers("retried-run", evidence) ? waive("retried-run", withPrefix(label, evidence)) : evidence;
  return { ...attempt, evidence: attempt.evidence.map(waived) };
}
