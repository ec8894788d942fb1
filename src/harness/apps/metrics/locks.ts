/** Derives the history of each lock of an application: how its holds ended, when it was idle, and its failovers. */

import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { RunEvent } from "../../model/events.ts";
import { type AppRecord, type AppRecordOf, RECOVERY_MARGIN_MS, recordsOfKind } from "../model/checks.ts";
import { whyUnobserved } from "../model/traffic.ts";
import { type ClaimedHold, Claims, commonKey, lossNs } from "./claims.ts";
import { endsUnseen, faultEffects, type Hold, holdsByLock } from "./holds.ts";

/** A client may count the TTL from before the response that the gateway saw. */
export const OVERDUE_SHARE = 0.95;

type LeaseEnd = AppRecordOf<"lease-ended">;

export interface LockHold extends ClaimedHold {
  /** The holder released voluntarily: with its lease and key intact, outside any fault and its recovery. */
  readonly isVoluntary: boolean;
  /**
   * When it was lost: its lease or key was taken, or a TTL had passed without a renewal, which is when a client gives
   * its lease up. Null if it ended before that.
   */
  readonly lostNs: number | null;
}

/** A lock or a leadership. */
export interface Lock {
  /** Undefined unless the plan tells several locks apart. */
  readonly name: string | undefined;
  /** At least one, in order of their start. */
  readonly holds: readonly LockHold[];
  /** The longest TTL of its holders' leases, or else of any lease of the application. Null if none was seen. */
  readonly ttlMs: number | null;
  /** The instances that were seen to hold it or to ask for it. */
  readonly contenders: ReadonlySet<string>;
  /** The times in which an instance was seen to ask for it. */
  readonly demand: SpanSet;
  /** Whether all requests for it were seen, so that no instance asked outside `demand`. */
  readonly isObserved: boolean;
}

/** The locks that were held in one application's records. `held` can narrow that to some locks and holds. */
export function locksOf(
  records: readonly AppRecord[],
  events: readonly RunEvent[],
  held: Iterable<readonly [name: string | undefined, holds: readonly Hold[]]> = holdsByLock(records),
): readonly Lock[] {
  const claims = new Claims(records);
  const faults = faultEffects(events);
  const isTapped = whyUnobserved(records) === null;
  const grants = Map.groupBy(recordsOfKind(records, "lease-granted"), ({ lease }): string | null => lease);
  const ended = new Map(
    recordsOfKind(records, "lease-ended").map((one): [string | null, LeaseEnd] => [one.lease, one]),
  );
  const anyTtlMs = longestTtlMs(records);
  const locks = [...held].map(([name, printed]) => {
    const claimed = claims.attachTo(printed);
    return { name, claimed, key: commonKey(claimed) };
  });
  const locksByKey = Map.groupBy(locks, ({ key }) => key);
  return locks.map(({ name, claimed, key }) => {
    const ttlMs =
      longestTtlMs(claimed.flatMap(({ claim }) => grants.get(claim?.owned.lease ?? null) ?? [])) ?? anyTtlMs;
    // A request for a key that several locks share may have been for any of them.
    const requests = key !== undefined && locksByKey.get(key)?.length === 1 ? claims.requestsFor(key, claimed) : null;
    const holds = claimed.map((hold) => ({
      ...hold,
      isVoluntary: endsWithoutLoss(hold) && !endsUnseen(hold) && !faults.some((fault) => disturbs(fault, hold, ttlMs)),
      lostNs: lostNsOf(hold, ended.get(hold.claim?.owned.lease ?? null)),
    }));
    const contenders = new Set(
      [...claimed.map(({ acquired }) => acquired), ...(requests ?? [])].map(({ instance }) => instance),
    );
    return {
      name,
      holds,
      ttlMs,
      contenders,
      demand: new SpanSet(requests ?? []),
      isObserved: isTapped && requests !== null,
    };
  });
}

function lostNsOf({ losses, startNs, endNs }: ClaimedHold, lease: LeaseEnd | undefined): number | null {
  const overdueNs = lease === undefined ? [] : [lease.renewedNs + lease.ttlMs * OVERDUE_SHARE * 1e6];
  const atNs = Math.min(...losses.map(lossNs), ...overdueNs);
  return atNs <= endNs ? Math.max(startNs, atNs) : null;
}

function endsWithoutLoss({ end, endNs, losses }: ClaimedHold): boolean {
  const isOrderly = end.kind === "released" || (end.kind === "exited" && end.code === 0 && !end.planned);
  return isOrderly && losses.every((loss) => lossNs(loss) > endNs);
}

/** The longest TTL of a lease in `records`, in milliseconds; null if they have no lease. */
export function longestTtlMs(records: readonly AppRecord[]): number | null {
  return (
    records.reduce((longest, record) => ("ttlMs" in record ? Math.max(longest, record.ttlMs) : longest), 0) || null
  );
}

/** How long an application whose lease has this TTL may take to recover from a fault, in milliseconds. */
export function recoveryMs(ttlMs: number | null): number {
  return (ttlMs ?? 0) + RECOVERY_MARGIN_MS;
}

/**
 * Whether the fault can account for what a holder did at the end of the time `held`. An instance that has acquired the
 * lock since the fault healed has recovered from it.
 */
export function disturbs(fault: Span, held: Span, ttlMs: number | null): boolean {
  return fault.startNs <= held.endNs && fault.endNs >= Math.max(held.startNs, held.endNs - recoveryMs(ttlMs) * 1e6);
}

/** When each hold was lost. Null if the records cannot tell. */
export function lostHoldsOf(
  records: readonly AppRecord[],
  events: readonly RunEvent[],
): readonly { readonly instance: string; readonly atNs: number }[] | null {
  const holds = locksOf(records, events).flatMap((lock) => lock.holds);
  if (holds.length === 0 || whyUnobserved(records) !== null || records.some(({ kind }) => kind === "dropped"))
    return null;
  return holds.flatMap(({ acquired: { instance }, lostNs }) => (lostNs === null ? [] : { instance, atNs: lostNs }));
}

/**
 * The duration of each failover in ns: until the next hold began, from the fault that cost the holder its hold, or
 * else from the end of that hold. A lock that was idle in between had no failover. Empty if output was dropped.
 */
export function failoversOf(records: readonly AppRecord[], events: readonly RunEvent[]): readonly number[] {
  if (records.some(({ kind }) => kind === "dropped")) return [];
  const faults = faultEffects(events);
  return locksOf(records, events).flatMap(({ holds, demand, isObserved }) =>
    holds.slice(1).flatMap((next, i) => {
      const { startNs, endNs, acquired, isVoluntary } = holds[i] as LockHold;
      const lostNs = Math.min(endNs, next.startNs);
      if (isVoluntary && isObserved && demand.freeNs({ startNs: lostNs, endNs: next.startNs }) > 0) return [];
      const active = faults.filter(
        (fault) => fault.startNs > startNs && fault.startNs <= lostNs && fault.endNs >= lostNs,
      );
      const cause = active.findLast(({ members }) => members.includes(acquired.instance)) ?? active.at(-1);
      return next.startNs - (cause?.startNs ?? lostNs);
    }),
  );
}
