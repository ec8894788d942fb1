/** Compares the keys that time-to-live requests return with those that the log attaches to the lease. */
import { partitionPoint } from "../../../base/partition-point.ts";
import { formatTimestamp } from "../../model/format.ts";
import { declares } from "../../model/store-traits.ts";
import type { Gaps } from "../gaps/gaps.ts";
import { BY_RECORDS, type Proven } from "../gaps/proven.ts";
import type { IndexedHistory } from "../index/history.ts";
import type { Key } from "../model/store.ts";
import { rowsWhere } from "../rows.ts";
import { stateText } from "../steps.ts";
import type { Explanation } from "./anomaly.ts";
import type { Replay } from "./replay.ts";

/** One response: the keys that it lists, and the revisions that it may reflect. */
interface KeyList {
  readonly lease: string;
  readonly keys: readonly string[];
  readonly first: number;
  readonly last: number;
}

interface Mismatch {
  readonly isProven: Proven;
  readonly mayBeOutside: boolean;
  readonly reason: string;
  readonly against?: number | undefined;
}

/**
 * A list must be as recent as its request. Go etcd's leader answers from memory, without a quorum, so its list may be
 * as old as the state of the member that lags most.
 */
export function checkLeaseKeyLists(replay: Replay): void {
  const { history, gaps } = replay;
  const tolerated = replay.toleratedBy("linearizable");
  const staleLeases = new Set<string>();
  let appliedEverywhere: ReturnType<typeof lowestApplied> | undefined;
  for (const [at, { record }] of history.entries.entries()) {
    if (record.type !== "lease" || record.outcome.kind !== "ok" || record.outcome.keys === undefined) continue;
    const { lease, member, startNs, endNs } = record;
    const source = history.operations.length + at;
    const list = { lease, keys: record.outcome.keys, last: gaps.clock.revisionAfter(endNs) };
    let first = gaps.clock.revisionBefore(startNs);
    if (history.isReleased(first)) {
      replay.cannotCompare("linearizable", member, first);
      continue;
    }
    let mismatches = [...mismatchesOf(replay, { ...list, first })];
    if (mismatches.length > 0 && tolerated.applies) {
      const proven = mismatches.find(({ isProven }) => isProven);
      appliedEverywhere ??= lowestApplied(history);
      first = Math.max(appliedEverywhere(source), history.floor);
      mismatches = [...mismatchesOf(replay, { ...list, first })];
      if (proven !== undefined && mismatches.length === 0 && !staleLeases.has(lease)) {
        staleLeases.add(lease);
        const example = `${member} listed the keys of lease ${lease} at ${formatTimestamp(endNs)}, but ${proven.reason}`;
        if (history.isNew(source)) tolerated.add("stale-lease-view", example);
      }
    }
    for (const { isProven, mayBeOutside, reason, against } of mismatches) {
      const explain = (): Explanation => ({ class: "wrong lease keys", reason, against });
      const anomaly = { check: "linearizable", rule: "Lease", source, revision: first, isOptional: true } as const;
      replay.anomalies.add({ ...anomaly, isProven, mayBeOutside, explain });
    }
  }
}

/**
 * The API does not say that a list is a snapshot of one revision. Each key in it must have had the lease at some
 * revision from `first` to `last`, and a key that had the lease unchanged through all of those must be in it.
 */
function* mismatchesOf(replay: Replay, { lease, keys, first, last }: KeyList): Iterable<Mismatch> {
  const { gaps, sharedKeys } = replay;
  const listed = new Set(keys);
  const attachable = gaps.leases.get(lease)?.keys ?? new Set<Key>();
  const names = new Set(Array.from(attachable, ({ name }) => name));
  const stranger = keys.find((name) => !names.has(name));
  if (listed.size < keys.length) yield { isProven: BY_RECORDS, mayBeOutside: false, reason: "it lists a key twice" };
  if (stranger !== undefined) {
    // A lease that the history did not grant may have keys from before the history, or those of another client.
    const isGranted = (gaps.leases.get(lease)?.grants ?? 0) > 0;
    const mayBeOlder =
      gaps.olderLeases.has(lease) && (gaps.olderKeys.mayHaveUnnamed(first) || isOnHiddenLease(gaps, stranger, first));
    const mayBeOutside = mayBeOlder || (gaps.otherClients.mayBeAnywhere && !isGranted);
    const reason = `no request attached ${stranger} to the lease`;
    yield { isProven: !mayBeOutside && BY_RECORDS, mayBeOutside, reason };
  }
  for (const key of last > gaps.clock.lastRevision ? [] : attachable) {
    const before = key.at(first);
    const upTo = (revision: number): number => partitionPoint(key.changes, (change) => change.modRevision <= revision);
    const changes = key.changes.slice(upTo(first), upTo(last));
    const isWrong = listed.has(key.name)
      ? [before, ...changes].every((state) => state?.lease !== lease && state?.lease !== null)
      : before?.lease === lease && changes.length === 0;
    if (!isWrong || sharedKeys.has(key)) continue;
    const reason = listed.has(key.name)
      ? `${key.name} did not have the lease from revision ${first} to ${last}`
      : `it omits ${stateText(key.name, before)}, which had the lease`;
    const isProven = isCertainThrough(replay, key, first, last);
    const mayBeOutside = gaps.outside.hides(key, first, ["lease"]);
    yield { isProven, mayBeOutside, reason, against: key.lastChange(first)?.writer };
  }
}

function isOnHiddenLease({ history, olderKeys }: Gaps, name: string, revision: number): boolean {
  const [key] = history.store.loadedIn({ key: name });
  return key !== undefined && olderKeys.hides(key, revision, ["lease"]);
}

/**
 * Whether the log is certain of the key's lease at each revision from `first` to `last`. Only a gap can make it less
 * so. A put that its own gap may undo is in no certain state, and may have been listed.
 */
function isCertainThrough({ history, gaps, prover }: Replay, key: Key, first: number, last: number): Proven {
  let isCertain = prover.isCertain(key, first, ["lease"]);
  for (let revision = first + 1; isCertain && revision <= last; revision++)
    if (history.isGap(revision))
      isCertain = !gaps.candidates.undone.has(key) && prover.isCertain(key, revision, ["lease"]);
  return isCertain;
}

/**
 * Returns a function that gives a revision which every member, and so the leader, had applied throughout a request: the
 * lowest of those in their last responses before it. That is the oldest one if the leader may be another process.
 */
function lowestApplied(history: IndexedHistory): (request: number) => number {
  const { header, events } = history.recorded;
  const starts = events.filter((event) => event.kind === "member-started");
  // The endpoints of an external cluster need not be all of its members.
  const isLaunched = header.members.every((name) => starts.some(({ member }) => member === name));
  const hasOtherLeader = events.some((event) => event.kind === "leader" && !header.members.includes(event.member));
  if (hasOtherLeader || !(isLaunched || history.isExclusive) || declares(header, "backend-member-ids"))
    return () => history.floor;
  const responses = Array.from(rowsWhere(history.length, (i) => history.entry(i)?.result != null));
  const byMember = Map.groupBy(
    responses.sort((a, b) => history.endNs(a) - history.endNs(b)),
    (i) => history.member(i),
  );
  const applied = (member: string, request: number): number => {
    const own = byMember.get(member) ?? [];
    const last = own[partitionPoint(own, (i) => history.endNs(i) < history.startNs(request)) - 1];
    const response =
      last === undefined
        ? history.past?.members.find((past) => past.member === member && past.endNs < history.startNs(request))
        : { startNs: history.startNs(last), revision: history.revision(last) };
    if (response === undefined) return history.floor;
    // A member that restarts applies the end of its log again.
    const hasRestarted = starts.some(
      (start) => start.member === member && start.atNs > response.startNs && start.atNs <= history.endNs(request),
    );
    return hasRestarted ? history.floor : response.revision;
  };
  const members = [
    ...new Set([...header.members, ...byMember.keys(), ...(history.past?.members ?? []).map(({ member }) => member)]),
  ];
  return (request) => Math.min(...[history.member(request), ...members].map((member) => applied(member, request)));
}
