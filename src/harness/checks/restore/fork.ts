/** Splits the records of a run with a restore into two histories, so that no check has to rewind. */

import { Operations } from "../../history/operations.ts";
import type { RunHistory } from "../../history/run-history.ts";
import { WatchEvents } from "../../history/watch-events.ts";
import type { RecordedKeyValue } from "../../model/calls.ts";
import { RESTORE_ENTRY, RESTORED_PAGE_ENTRY, type Restore, type RestoredPage } from "../../model/restore.ts";
import { type Continuation, type Past, pastKeysOf } from "../index/past.ts";
import { stateOf } from "../model/store.ts";
import { rowsWhere } from "../rows.ts";

export interface Fork {
  readonly restore: Restore;
  /** When the last member of the first cluster had stopped, and when the restored state had been read. */
  readonly lostNs: number;
  readonly restoredNs: number;
  readonly before: RunHistory;
  readonly after: RunHistory;
  /** The restored keys, which `before` must have had at `restore.keptRevision`. */
  readonly kept: readonly RecordedKeyValue[];
  /** The state with which `after` begins. */
  readonly start: Continuation;
}

/** Null if the history has no restore. */
export function forkOf(history: RunHistory): Fork | null {
  const { header, custom = [] } = history;
  const entry = custom.find(({ name }) => name === RESTORE_ENTRY);
  if (entry === undefined) return null;
  const restore = entry.data as Restore;
  const times = { lostNs: entry.startNs, restoredNs: entry.endNs };
  const pages = custom.flatMap(({ name, data }) => (name === RESTORED_PAGE_ENTRY ? (data as RestoredPage) : []));
  const keysAt = (wanted: number): RecordedKeyValue[] =>
    pages.flatMap(({ revision, kvs }) => (revision === wanted ? kvs : []));
  return {
    restore,
    ...times,
    before: partOf(history, times, false),
    after: { ...partOf(history, times, true), header: { ...header, initialRevision: restore.revision } },
    kept: keysAt(restore.keptRevision + restore.bump),
    start: {
      past: pastOf(keysAt(restore.revision), restore.revision),
      isLast: true,
      isRestored: true,
      counted: { operations: 0, events: 0, records: new Set() },
    },
  };
}

/**
 * No client has a connection between the two times. An operation is sent at once or never, so its start places it,
 * however late its thread sees the response. Other requests may wait for a connection, so their end places them.
 */
function partOf(history: RunHistory, times: Pick<Fork, "lostNs" | "restoredNs">, isAfter: boolean): RunHistory {
  const startsHere = (ns: number): boolean => ns >= times.lostNs === isAfter;
  const endsHere = (ns: number): boolean => ns > times.restoredNs === isAfter;
  const own = <Request extends { readonly endNs: number }>(records: readonly Request[] = []): Request[] =>
    records.filter(({ endNs }) => endsHere(endNs));
  const operations = new Operations(history.operations.texts);
  for (let row = 0; row < history.operations.length; row++)
    if (startsHere(history.operations.startNs.get(row))) operations.add(history.operations.record(row));
  const watchEvents = new WatchEvents(history.watchEvents.texts);
  const delivered = rowsWhere(history.watchEvents.length, (row) => endsHere(history.watchEvents.atNs.get(row)));
  watchEvents.copy(history.watchEvents, delivered);
  return {
    ...history,
    operations,
    watchEvents,
    watchers: history.watchers.filter(({ atNs }) => endsHere(atNs)),
    identities: (history.identities ?? []).filter(({ startNs }) => startsHere(startNs)),
    leases: own(history.leases),
    calls: own(history.calls),
    lists: own(history.lists),
    compactions: own(history.compactions),
    locks: own(history.locks),
    custom: own(history.custom),
    // A fault may span both histories, as the restore itself does.
    events: history.events.filter((event) => "fault" in event || startsHere(event.atNs)),
  };
}

/** Only the keys carry over. A write of unknown outcome does not, so one that returns is a phantom. */
function pastOf(kvs: readonly RecordedKeyValue[], revision: number): Past {
  return {
    floor: revision,
    cut: revision,
    ...pastKeysOf(kvs.map((kv) => ({ ...stateOf(kv), key: { name: kv.key } }))),
    gaps: [],
    known: { revisions: [], timesNs: [] },
    compacted: 0,
    healed: [],
    clients: [],
    members: [],
    watches: [],
    leases: [],
  };
}
