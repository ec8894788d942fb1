/** Carries leases over a cut, moves those that nothing mentions to the archive, and recalls them from there. */
import type { RunHistory } from "../../history/run-history.ts";
import type { LeaseRecord } from "../../model/history.ts";
import { simpleCalls } from "../index/calls.ts";
import type { PastLease } from "../index/past.ts";
import { MemberClocks } from "../member-clocks.ts";
import { inRange } from "../model/store.ts";
import type { Replay } from "../replay/replay.ts";
import { type Archive, leasePartition, type OldLease } from "./archive.ts";
import type { Cut } from "./cut.ts";
import type { ArchivedKeys } from "./settlement.ts";

/** The ids of the leases that a history's requests name. */
export function leasesNamedIn({ operations, calls = [], leases }: RunHistory): Set<string> {
  const ids = new Set(leases.map(({ lease }) => lease));
  for (let row = 0; row < operations.length; row++) ids.add(operations.lease(row));
  for (const { request } of calls)
    for (const step of simpleCalls(request)) if (step.kind === "put") ids.add(step.lease ?? "");
  ids.delete("");
  return ids;
}

/** Adds what the archive has about the leases `ids` to `pasts`, and returns their records that are not in `present`. */
export function recallLeases(
  archive: Archive,
  ids: ReadonlySet<string>,
  present: readonly LeaseRecord[],
  pasts: readonly PastLease[],
): { readonly records: readonly LeaseRecord[]; readonly pasts: readonly PastLease[] } {
  const partitions = new Set(Array.from(ids, leasePartition));
  const old = [...partitions].flatMap((partition) =>
    archive.read(partition).flatMap(({ lease }) => (lease !== undefined && ids.has(lease.id) ? lease : [])),
  );
  // A lease that was recalled and archived again has several entries.
  const nameOf = ({ lease, action, member, startNs, endNs, outcome }: LeaseRecord): string =>
    `${lease} ${action} ${member} ${startNs} ${endNs} ${outcome.kind}`;
  const records = new Map(old.flatMap((lease) => lease.records.map((record) => [nameOf(record), record] as const)));
  for (const record of present) records.delete(nameOf(record));
  const byId = Map.groupBy([...old.flatMap(({ past }) => past ?? []), ...pasts], ({ id }) => id);
  const joined = Array.from(byId, ([id, own]): PastLease => {
    const ends = new Map(own.flatMap((past) => past.ends.map((end) => [end.revision, end] as const)));
    return { id, ends: [...ends.values()], gone: own.at(-1)?.gone ?? null };
  });
  return { records: [...records.values()], pasts: joined };
}

/** What the next epochs must know of each lease of the window. `staying` has the records that are not released. */
export function cutLeases(replay: Replay, cut: Cut, staying: ReadonlySet<object>, archived: ArchivedKeys): OldLease[] {
  const { history, gaps, prover } = replay;
  const { untilNs } = new MemberClocks(history.recorded);
  const earlier = new Map(history.past?.leases.map((past) => [past.id, past]));
  const oldKeys = new Set(archived.single);
  const mayBeOldWrite = (revision: number): boolean =>
    (gaps.observed.pins.get(revision) ?? []).some(
      ({ key }) => oldKeys.has(key.name) || archived.coupled.some((range) => inRange(key.name, range)),
    );
  const pastOf = (id: string): PastLease => {
    const { revisions = [], onlyAt } = gaps.candidates.leaseEnds.get(id) ?? {};
    const ends = revisions
      // An unexplained end has been reported.
      .filter((revision) => history.isGap(revision) && revision <= cut.revision && !replay.unexplained.has(revision))
      .map((revision) => ({
        revision,
        byNs: gaps.clock.deadlineNs(revision),
        isGuess: onlyAt !== revision && (!prover.isLeaseEnd(revision) || mayBeOldWrite(revision)),
      }));
    const { revision = Infinity, byNs = 0 } = gaps.known.leaseEnds.get(id) ?? {};
    const gone = revision <= cut.revision && byNs < cut.beforeNs ? { revision, byNs } : null;
    return { id, ends: [...(earlier.get(id)?.ends ?? []), ...ends], gone: gone ?? earlier.get(id)?.gone ?? null };
  };
  const byId = Map.groupBy(history.recorded.leases, ({ lease }) => lease);
  return Array.from(new Set([...byId.keys(), ...gaps.leases.keys()]), (id) => {
    const own = byId.get(id) ?? [];
    const longest = own.toSorted((a, b) => untilNs(b) - untilNs(a))[0];
    const records = own.filter(
      (record) =>
        record.action === "grant" ||
        record.action === "revoke" ||
        staying.has(record) ||
        (record === longest && record.action === "keepalive"),
    );
    return { id, records, past: gaps.leases.has(id) ? pastOf(id) : null };
  });
}
