import type { LeaseRecord, LockRecord } from "../model/history.ts";
import type { CheckResult } from "../model/verdict.ts";
import { lacksLoad } from "../plan/checks.ts";
import { count, Findings, moment } from "./findings.ts";
import type { CheckKind } from "./kind.ts";
import { untilNs } from "./lease.ts";

export const LOCK: CheckKind = {
  name: "lock",
  label: "Locks",
  description:
    "A lock is given only to the first in line while its lease lives, and never to two whose leases are certainly alive.",
  whenEmpty: "No lock was given whose line could be read",
  whyNotApplicable: (plan) => lacksLoad(plan, "locks"),
  check: ({ locks = [], leases }) => checkLocks(locks, leases),
};

/**
 * A lock of etcd is a key with the lease of whoever asks for it, and belongs to the oldest key of its name. So at the revision that the
 * answer names its key was there, and none before it: if it was not, its lease had ended, for nobody else deletes it. That needs no clock.
 *
 * Two holders at once break the promise, too, whatever they were told of the line: both from the answer until they begin to unlock, or
 * until the time to live has passed since the last acknowledged keepalive was asked for. Time is the client's; the store's clock is taken
 * to run at the same rate. Whose line could not be read, and who may have lost its lease, is not accused.
 */
export function checkLocks(records: readonly LockRecord[], leases: readonly LeaseRecord[]): CheckResult {
  const findings = new Findings();
  const given = records.filter(({ action, outcome }) => action === "lock" && outcome.kind === "ok");
  const lines = new Map(records.filter(({ action }) => action === "line").map((record) => [record.lease, record]));
  let judged = 0;
  for (const lock of given) {
    const outcome = lines.get(lock.lease)?.outcome;
    if (outcome?.kind !== "ok") continue;
    judged++;
    const wrong = problemOf(lock.lease, outcome.line ?? []);
    if (wrong !== null) findings.add(`${nameOf(lock)} at rev ${outcome.revision}, ${wrong}`, [], lock.endNs);
  }
  for (const [first, second] of heldTogether(given, records, leases))
    findings.add(
      `${nameOf(second.lock)}, while lease ${first.lock.lease} held it, alive until ${moment(first.untilNs)} at least`,
      [],
      second.lock.endNs,
    );
  const wrong = findings.total === 0 ? "each to the first in line" : count(findings.total, "contradiction");
  return findings.result(LOCK, judged, "valid", `${count(given.length, "lock")} given: ${wrong}.`);
}

function problemOf(lease: string, line: readonly string[]): string | null {
  if (!line.includes(lease)) return "where it was not in line any more: its lease had ended";
  return line[0] === lease ? null : `where lease ${line[0]} was before it`;
}

/** "locks/k/0 was given to lease a1 by n2 at 14.203 s". */
function nameOf({ name, lease, member, endNs }: LockRecord): string {
  return `${name} was given to lease ${lease} by ${member} at ${moment(endNs)}`;
}

/** A lock that was certainly held from its answer until then. */
interface Hold {
  readonly lock: LockRecord;
  readonly untilNs: number;
}

/** Each hold that began during another of the same name, behind that. */
function heldTogether(
  given: readonly LockRecord[],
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
  return [...given]
    .sort((a, b) => a.endNs - b.endNs)
    .flatMap((lock) => {
      const hold = { lock, untilNs: ends.get(lock.lease) ?? 0 };
      if (hold.untilNs <= lock.endNs) return [];
      const before = longest.get(lock.name);
      if (before === undefined || before.untilNs < hold.untilNs) longest.set(lock.name, hold);
      return before !== undefined && before.untilNs > lock.endNs ? [[before, hold] as const] : [];
    });
}
