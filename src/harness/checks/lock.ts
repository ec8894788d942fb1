/** Checks mutual exclusion and FIFO order in etcd's Lock service. */
import type { LeaseRecord, LockRecord } from "../model/history.ts";
import type { CheckResult } from "../model/verdict.ts";
import { lacksWorkload } from "../plan/checks.ts";
import { anomalies, count, Findings, timestamp } from "./findings.ts";
import type { CheckKind } from "./kind.ts";
import { untilNs } from "./lease.ts";

export const LOCK: CheckKind = {
  name: "lock",
  label: "Locks",
  description:
    "A lock is granted only to the first waiter, only while its lease is alive, and never to two holders with live leases.",
  whenEmpty: "No granted lock's wait queue could be read",
  whyNotApplicable: (plan) => lacksWorkload(plan, "locks"),
  check: ({ locks = [], leases }) => checkLocks(locks, leases),
};

/**
 * An etcd lock is a key attached to the requester's lease, and is held by the oldest key under the lock's name. So at
 * the revision of a successful response, the requester's key must exist and be first in the wait queue. If it is
 * missing, its lease had expired, since nothing else deletes it. This rule needs no clock.
 *
 * Two simultaneous holders are also a violation, whatever the queue showed. A client certainly holds the lock from the
 * response until it starts to unlock, or until one TTL after the start of its last acknowledged keepalive. Times are
 * the client's; the store's clock is assumed to run at the same rate. Nothing is reported for a queue that could not be
 * read or a lease that may have expired.
 */
export function checkLocks(records: readonly LockRecord[], leases: readonly LeaseRecord[]): CheckResult {
  const findings = new Findings();
  const granted = records.filter(({ action, outcome }) => action === "lock" && outcome.kind === "ok");
  const queues = new Map(records.filter(({ action }) => action === "line").map((record) => [record.lease, record]));
  let checked = 0;
  for (const lock of granted) {
    const outcome = queues.get(lock.lease)?.outcome;
    if (outcome?.kind !== "ok") continue;
    checked++;
    const problem = problemOf(lock.lease, outcome.line ?? []);
    if (problem !== null) findings.add(`${nameOf(lock)} at rev ${outcome.revision}, ${problem}`, [], lock.endNs);
  }
  for (const [first, second] of heldTogether(granted, records, leases))
    findings.add(
      `${nameOf(second.lock)}, while lease ${first.lock.lease} still held it and was alive until at least ${timestamp(first.untilNs)}`,
      [],
      second.lock.endNs,
    );
  const result = findings.total === 0 ? "each to the first waiter" : anomalies(findings.total);
  return findings.result(LOCK, checked, "valid", `${count(granted.length, "lock")} granted: ${result}.`);
}

function problemOf(lease: string, line: readonly string[]): string | null {
  if (!line.includes(lease)) return "where it was no longer in the wait queue: its lease had expired";
  return line[0] === lease ? null : `where lease ${line[0]} was ahead of it in the wait queue`;
}

/** Describes an acquisition: "locks/k/0 was granted to lease a1 by n2 at 14.203 s". */
function nameOf({ name, lease, member, endNs }: LockRecord): string {
  return `${name} was granted to lease ${lease} by ${member} at ${timestamp(endNs)}`;
}

/** A lock that was certainly held from its response until `untilNs`. */
interface Hold {
  readonly lock: LockRecord;
  readonly untilNs: number;
}

/** Pairs of overlapping holds of the same lock, the earlier one first. */
function heldTogether(
  granted: readonly LockRecord[],
  records: readonly LockRecord[],
  leases: readonly LeaseRecord[],
): readonly (readonly [Hold, Hold])[] {
  const ends = new Map<string, number>();
  for (const record of leases)
    if (record.action !== "time-to-live" && record.outcome.kind === "ok" && record.outcome.ttlSeconds > 0)
      ends.set(record.lease, Math.max(ends.get(record.lease) ?? 0, untilNs(record)));
  for (const { action, lease, startNs } of records)
    if (action === "unlock") ends.set(lease, Math.min(ends.get(lease) ?? 0, startNs));
  const longest = new Map<string, Hold>();
  return [...granted]
    .sort((a, b) => a.endNs - b.endNs)
    .flatMap((lock) => {
      const hold = { lock, untilNs: ends.get(lock.lease) ?? 0 };
      if (hold.untilNs <= lock.endNs) return [];
      const before = longest.get(lock.name);
      if (before === undefined || before.untilNs < hold.untilNs) longest.set(lock.name, hold);
      return before !== undefined && before.untilNs > lock.endNs ? [[before, hold] as const] : [];
    });
}
