/** Applies a cut: summarizes what it releases as the past, and sorts the rest into the carry and the archive. */
import type { ObjectRecord } from "../../history/record-lists.ts";
import type { CompactionRecord } from "../../model/history.ts";
import { simpleCalls } from "../index/calls.ts";
import type { IndexedHistory } from "../index/history.ts";
import { advanceKeys, type Past, type PastResponse } from "../index/past.ts";
import type { Replay } from "../replay/replay.ts";
import type { OldLease, UnknownWrite } from "./archive.ts";
import type { Attempt } from "./attempts.ts";
import type { Cut } from "./cut.ts";
import { cutLeases } from "./leases.ts";
import { type PackedRecords, packOperation } from "./packed.ts";
import type { ArchivedKeys, Settlement } from "./settlement.ts";
import { changingSteps, spendingAt } from "./unknown-writes.ts";
import { cutWatches } from "./watches.ts";
import type { Margins, Window } from "./window.ts";

interface Remainder {
  readonly past: Past;
  readonly kept: PackedRecords;
  readonly recent: readonly UnknownWrite[];
  /** What moves to the archive. */
  readonly oldWrites: readonly UnknownWrite[];
  readonly oldLeases: readonly OldLease[];
}

interface Inputs {
  readonly window: Window;
  readonly attempt: Attempt;
  readonly settlement: Settlement;
  readonly archivedKeys: ArchivedKeys;
  readonly margins: Margins;
}

export function release(cut: Cut, inputs: Inputs): Remainder {
  const { window, attempt, archivedKeys, margins } = inputs;
  const { replay } = attempt;
  const { history, gaps } = replay;
  const { operations, records, fromNs } = stayingRequests(history, cut);
  // The records that stay or are yet to come all started after this time.
  const quietNs = Math.min(fromNs, cut.beforeNs) - margins.inFlightNs;
  const released = history.store.log.filter(
    ({ modRevision }) => history.initialRevision < modRevision && modRevision <= cut.revision,
  );
  const watches = cutWatches(history, cut);
  const writes = cutWrites(cut, inputs, Math.min(fromNs, cut.beforeNs) - margins.recentNs);
  const named = leasesInUse(history, operations, records, cut, writes.recent);
  const leases = cutLeases(replay, cut, records, archivedKeys);
  const isInUse = (lease: OldLease): boolean =>
    named.has(lease.id) || lease.records.some(({ endNs }) => endNs >= quietNs);
  const compacted = supersedingCompaction(replay, cut, quietNs);
  const isKept = (record: ObjectRecord): boolean => {
    if (record.type === "compaction" && record.outcome.kind !== "failed" && record.revision >= compacted) return true;
    return record.type !== "lease" && records.has(record);
  };
  const past: Past = {
    floor: cut.floor,
    cut: cut.revision,
    ...advanceKeys(history.past, released, cut.floor),
    gaps: [...(history.past?.gaps ?? []), ...released.map(({ modRevision }) => modRevision)].filter(
      (revision) => revision > cut.floor && history.isUnacknowledged(revision),
    ),
    known: gaps.clock.knownBetween(cut.floor, cut.revision),
    compacted,
    healed: attempt.compactions.healed.filter(({ revision }) => Number.isFinite(revision)),
    ...lastResponses(history, cut),
    watches: watches.pasts,
    leases: leases.filter(isInUse).flatMap((lease) => lease.past ?? []),
  };
  const others = [
    window.others.filter(isKept),
    watches.records,
    leases.filter(isInUse).flatMap((lease) => lease.records),
  ].flat();
  const kept = {
    operations: operations.map((row) => packOperation(history.operations, row)),
    events: watches.events,
    others,
  };
  return { past, kept, ...writes, oldLeases: leases.filter((lease) => !isInUse(lease)) };
}

/** The requests with a response that the cut does not release, and the earliest time of those and of such events. */
function stayingRequests(
  history: IndexedHistory,
  cut: Cut,
): { readonly operations: number[]; readonly records: Set<ObjectRecord>; readonly fromNs: number } {
  const operations: number[] = [];
  const records = new Set<ObjectRecord>();
  let fromNs = Infinity;
  for (let row = 0; row < history.events.length; row++)
    if (!cut.releasesEvent(row)) fromNs = Math.min(fromNs, history.events.atNs.get(row));
  for (let i = 0; i < history.length; i++) {
    if (cut.releases(i) || history.outcome(i) === "unknown") continue;
    fromNs = Math.min(fromNs, history.startNs(i));
    const record = history.entry(i)?.record;
    if (i < history.operations.length) operations.push(i);
    else if (record !== undefined && record.type !== "watcher") records.add(record);
  }
  return { operations, records, fromNs };
}

/** Archives the writes that the cut spends, and the unused ones that ended before `oldNs`. */
function cutWrites(
  cut: Cut,
  { attempt, settlement, margins }: Inputs,
  oldNs: number,
): Pick<Remainder, "recent" | "oldWrites"> {
  const { used, unarchived, replay } = attempt;
  const recent: UnknownWrite[] = [];
  const oldWrites: UnknownWrite[] = [];
  const newestId = unarchived.reduce((highest, { id }) => Math.max(highest, id), 0);
  for (const write of new Set([...unarchived, ...used.keys()])) {
    const revision = used.get(write);
    const isOld = write.record.endNs < oldNs || write.id <= newestId - margins.recentMax;
    if (write.spent !== undefined || (revision === undefined && isOld)) oldWrites.push(write);
    else if (revision === undefined || revision > cut.revision) recent.push(write);
    else oldWrites.push({ ...write, spent: spendingAt(replay, settlement, revision) });
  }
  return { recent, oldWrites };
}

/** The leases that the carried log and the requests that stay mention. */
function leasesInUse(
  history: IndexedHistory,
  operations: readonly number[],
  records: ReadonlySet<ObjectRecord>,
  cut: Cut,
  writes: readonly UnknownWrite[],
): Set<string | null> {
  const ids = new Set<string | null>();
  // Every key with a lease is loaded.
  for (const key of history.store.loaded) {
    ids.add(key.at(cut.floor)?.lease ?? null);
    for (const { modRevision, lease } of key.changes)
      if (cut.floor < modRevision && modRevision <= cut.revision) ids.add(lease);
  }
  for (const row of operations) ids.add(history.operations.lease(row));
  const steps = [...records].flatMap((record) => (record.type === "call" ? simpleCalls(record.request) : []));
  for (const step of [...steps, ...writes.flatMap(changingSteps)]) if (step.kind === "put") ids.add(step.lease ?? "");
  return ids;
}

/** The revision of a compaction that explains to all later records whatever a lower one would. */
function supersedingCompaction({ history, gaps }: Replay, cut: Cut, quietNs: number): number {
  const supersedes = ({ outcome, revision, endNs }: CompactionRecord): boolean =>
    outcome.kind === "ok" &&
    revision <= cut.floor &&
    endNs < quietNs &&
    gaps.clock.revisionAfter(endNs) <= cut.revision;
  const { compactions = [] } = history.recorded;
  return compactions
    .filter(supersedes)
    .reduce((highest, { revision }) => Math.max(highest, revision), history.past?.compacted ?? 0);
}

function lastResponses(history: IndexedHistory, cut: Cut): Pick<Past, "clients" | "members"> {
  const { operations, past } = history;
  const sessionOf = (client: number, member: string): number =>
    client * 0x10000 + operations.texts.members.code(member);
  const clients = new Map(past?.clients.map((response) => [sessionOf(response.client, response.member), response]));
  const members = new Map(past?.members.map((response) => [response.member, response]));
  for (let i = 0; i < history.length; i++) {
    const entry = history.entry(i);
    if (history.outcome(i) !== "ok" || entry?.result === null || !cut.releases(i)) continue;
    const member = history.member(i);
    const response: PastResponse = {
      member,
      revision: history.revision(i),
      startNs: history.startNs(i),
      endNs: history.endNs(i),
    };
    if (entry !== undefined && response.endNs >= (members.get(member)?.endNs ?? 0)) members.set(member, response);
    if (entry?.record.type === "list") continue;
    const client = entry?.record.type === "call" ? entry.record.client : operations.client.get(i);
    const session = sessionOf(client, member);
    const earlier = clients.get(session);
    const { revision, startNs, endNs } =
      earlier !== undefined && earlier.revision >= response.revision ? earlier : response;
    const hasReadLocally = earlier?.hasReadLocally === true || history.claim(i) === "witness";
    clients.set(session, { client, member, revision, startNs, endNs, hasReadLocally });
  }
  return { clients: [...clients.values()], members: [...members.values()] };
}
