/** Compares the keys that time-to-live requests return with those that the log attaches to the lease. */
import { groupBy } from "../../../base/group-by.ts";
import { partitionPoint } from "../../../base/partition-point.ts";
import { declares } from "../../model/store-traits.ts";
import type { IndexedHistory } from "../index/history.ts";
import type { Key } from "../model/store.ts";
import { rowsWhere } from "../rows.ts";
import { stateText } from "../steps.ts";
import type { Explanation } from "./anomaly.ts";
import type { Replay } from "./replay.ts";

/**
 * etcd's leader lists a lease's keys from memory, without a quorum, and even in the middle of a transaction. So the
 * list need not match one revision. Each key in it must have had the lease at some revision that the leader can have
 * been at, and a key that had the lease unchanged through all of those must be in it.
 */
export function checkLeaseKeyLists(replay: Replay): void {
  const { history, gaps, sharedKeys } = replay;
  let appliedEverywhere: ReturnType<typeof lowestApplied> | undefined;
  for (const [at, { record }] of history.entries.entries()) {
    if (record.type !== "lease" || record.outcome.kind !== "ok" || record.outcome.keys === undefined) continue;
    const source = history.operations.length + at;
    appliedEverywhere ??= lowestApplied(history);
    const [first, last] = [appliedEverywhere(source), gaps.clock.revisionAfter(record.endNs)];
    const add = (isProven: boolean, reason: string, against?: number): void => {
      const explain = (): Explanation => ({ class: "wrong lease keys", reason, against });
      const anomaly = { check: "linearizable", rule: "Lease", source, revision: first, isOptional: true } as const;
      replay.anomalies.add({ ...anomaly, isProven, explain });
    };
    const listed = new Set(record.outcome.keys);
    const attachable = gaps.leases.get(record.lease)?.keys ?? new Set<Key>();
    const names = new Set(Array.from(attachable, ({ name }) => name));
    const stranger = record.outcome.keys.find((name) => !names.has(name));
    if (listed.size < record.outcome.keys.length) add(true, "it lists a key twice");
    if (stranger !== undefined) add(true, `no request attached ${stranger} to the lease`);
    for (const key of last > gaps.clock.lastRevision ? [] : attachable) {
      const before = key.at(first);
      const upTo = (revision: number): number => partitionPoint(key.changes, (one) => one.modRevision <= revision);
      const changes = key.changes.slice(upTo(first), upTo(last));
      const isWrong = listed.has(key.name)
        ? before?.lease !== record.lease && changes.every(({ lease }) => lease !== record.lease && lease !== null)
        : before?.lease === record.lease && changes.length === 0;
      if (!isWrong || sharedKeys.has(key)) continue;
      const reason = listed.has(key.name)
        ? `${key.name} did not have the lease from revision ${first} to ${last}`
        : `it omits ${stateText(key.name, before)}, which had the lease`;
      add(isCertainThrough(replay, key, first, last), reason, key.lastChange(first)?.writer);
    }
  }
}

/** Whether the log is certain of `key` at each revision from `first` to `last`. Only a gap can make it less so. */
function isCertainThrough({ history, prover }: Replay, key: Key, first: number, last: number): boolean {
  for (let revision = first; revision <= last; revision++)
    if ((revision === first || history.isGap(revision)) && !prover.isCertain(key, revision)) return false;
  return true;
}

/**
 * Returns a function that gives a revision which every member, and so the leader, had applied throughout a request: the
 * lowest of those in their last responses before it. That is the initial one if the leader may be another process.
 */
function lowestApplied(history: IndexedHistory): (request: number) => number {
  const { header, events } = history.recorded;
  const starts = events.filter((event) => event.kind === "member-started");
  // The endpoints of an external cluster need not be all of its members.
  const isLaunched = header.members.every((name) => starts.some(({ member }) => member === name));
  const hasOtherLeader = events.some((event) => event.kind === "leader" && !header.members.includes(event.member));
  if (hasOtherLeader || !(isLaunched || history.isExclusive) || declares(header, "backend-member-ids"))
    return () => history.initialRevision;
  const responses = Array.from(rowsWhere(history.length, (i) => history.entry(i)?.result != null));
  const byMember = groupBy(
    responses.sort((a, b) => history.endNs(a) - history.endNs(b)),
    (i) => history.member(i),
  );
  const applied = (member: string, request: number): number => {
    const own = byMember.get(member) ?? [];
    const last = own[partitionPoint(own, (i) => history.endNs(i) < history.startNs(request)) - 1];
    if (last === undefined) return history.initialRevision;
    // A member that restarts applies the end of its log again.
    const hasRestarted = starts.some(
      (start) => start.member === member && start.atNs > history.startNs(last) && start.atNs <= history.endNs(request),
    );
    return hasRestarted ? history.initialRevision : history.revision(last);
  };
  const members = [...new Set([...header.members, ...byMember.keys()])];
  return (request) => Math.min(...[history.member(request), ...members].map((member) => applied(member, request)));
}
