/** Decides which members are stopped with a goroutine dump, which shows where they hang. */

import { GRACE_NS } from "../../checks/liveness/liveness.ts";
import { headOf, isAcquire } from "../../checks/lock.ts";
import type { RunEvent } from "../../model/events.ts";
import { lastEffectNs } from "../../model/fault-spans.ts";
import type { LockRecord } from "../../model/history.ts";

/**
 * The members that have left the final probes, an administrative request or a waiter unanswered. One that did not come
 * back from a restart fails those probes too. If something is stuck and no event says where, it is all of `members`.
 * The verdict is not known while the members run, and a needless dump changes none, so no excuse is considered.
 */
export function hungMembers(
  members: readonly string[],
  events: readonly RunEvent[],
  locks: readonly LockRecord[],
): readonly string[] {
  const named = new Set([...events.flatMap(unresponsiveIn), ...withStuckWaiters(locks, lastEffectNs(events) ?? 0)]);
  if (named.size === 0 && events.some(isStuckSomewhere)) return members;
  return members.filter((member) => named.has(member));
}

function unresponsiveIn(event: RunEvent): readonly string[] {
  switch (event.kind) {
    case "converged":
      return Object.keys(event.unserved ?? {});
    case "recovery-probed":
      return event.failures.map(({ member }) => member);
    case "health-probed":
      return event.mismatches.filter(({ hasTimedOut }) => hasTimedOut).map(({ member }) => member);
    case "admin-unserved":
      return event.isError ? [] : [event.member];
    default:
      return [];
  }
}

/**
 * The members that have never answered a Lock or Campaign call that was first in its queue long after the faults. The
 * final probes miss that, because their calls need not wait.
 */
function withStuckWaiters(locks: readonly LockRecord[], healedNs: number): readonly string[] {
  const firstSinceNs = new Map<string, number>();
  for (const read of locks) {
    const lease = headOf(read)?.lease;
    if (lease !== undefined && !firstSinceNs.has(lease)) firstSinceNs.set(lease, Math.max(read.endNs, healedNs));
  }
  return locks
    .filter((call) => isAcquire(call) && call.outcome.kind !== "ok")
    .filter(({ lease, endNs }) => endNs - (firstSinceNs.get(lease) ?? endNs) > GRACE_NS)
    .map(({ member }) => member);
}

function isStuckSomewhere(event: RunEvent): boolean {
  if (event.kind === "watchers-waited") return !event.caughtUp && !event.progressing;
  // A run that ends early makes no final probes.
  return event.kind === "ended-early" && event.cause === "liveness";
}
