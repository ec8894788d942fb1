/**
 * Detects records that reach a segment after an earlier epoch has decided what they could have contradicted.
 *
 * A response that is recorded after the horizon's margin is compared with the log like any other. If it was the first
 * to show its revision, a released read may have been stale against it, so the verdict is INCONCLUSIVE. The verdict is
 * also INCONCLUSIVE if a response about a lease, a lock or an id comes over a minute late.
 */
import type { CheckResult } from "../../model/verdict.ts";
import type { Replay } from "../replay/replay.ts";
import { lacksRevision, type Segment } from "./window.ts";

/**
 * Whether a new record from before `completeNs` was the first to show its revision, so that a released request may have
 * been stale against it. Any other late record is compared with the log as usual, and loses nothing by its delay.
 */
export function hasLateRevision({ history, gaps: { clock } }: Replay, completeNs: number): boolean {
  for (let i = 0; i < history.length + history.events.length; i++) {
    const endNs = history.endNs(i);
    if (endNs >= completeNs || !history.isNew(i)) continue;
    // The window itself defers these beyond `completeNs`.
    const entry = history.entry(i);
    if (entry !== undefined && lacksRevision(entry)) continue;
    if (clock.newestBefore(endNs + 1) === i || clock.revisionBefore(endNs + 1) < history.revision(i)) return true;
  }
  return false;
}

/** Whether the checks outside the model get a response from a time that they had taken as settled. */
export function hasLateResponse({ identities = [], locks = [], leases }: Segment, settledNs: number): boolean {
  return [identities, locks, leases].some((records) => records.some(({ endNs }) => endNs < settledNs));
}

/** Keeps a check from passing in an epoch with a late record. */
export function doubtedAsLate(result: CheckResult): CheckResult {
  if (result.cause === "check-threw") return result;
  const summary = "A response was recorded only after the epoch that needed it had been checked.";
  if (result.verdict === "invalid") return { ...result, doubt: { cause: "history-released", text: summary } };
  return { ...result, verdict: "unknown", cause: "history-released", summary };
}
