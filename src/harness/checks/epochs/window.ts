/**
 * Decides which records an epoch can check, and which it defers because a later segment may be needed to explain them.
 *
 * A response above the horizon is deferred. So is an error that depends on the store's state, until a later request
 * bounds the revisions that it can have seen.
 */

import { packDeliveries } from "../../history/deliveries.ts";
import { Operations } from "../../history/operations.ts";
import { type ObjectRecord, recordLists } from "../../history/record-lists.ts";
import type { RunHistory } from "../../history/run-history.ts";
import { WatchEvents } from "../../history/watch-events.ts";
import { CLOCK_RATE_ENTRY } from "../../model/clock.ts";
import { ETCD_MESSAGES } from "../../model/etcd-errors.ts";
import type { LeaseRecord } from "../../model/history.ts";
import { isSerializable, simpleCalls } from "../index/calls.ts";
import { type Entry, entriesOf } from "../index/history.ts";
import type { Continuation } from "../index/past.ts";
import { stateErrorOf } from "../replay/errors.ts";
import type { Rows } from "../rows.ts";
import { DETECTION_NS } from "../terms.ts";
import type { UnknownWrite } from "./archive.ts";
import { addPacked, noRecords, type PackedRecords, packOperation } from "./packed.ts";

/** The writes that started before `untilNs`, and the other records that had ended by about then. */
export interface Segment extends RunHistory {
  readonly untilNs: number;
  readonly isLast: boolean;
}

export interface Margins {
  /** A record that ended this long before the end of a segment is expected in no later one. */
  readonly lateNs: number;
  /** How long the log outlasts a compaction, for the reads and watches that were on their way. */
  readonly inFlightNs: number;
  /** How long a write of unknown outcome stays out of the archive. */
  readonly recentNs: number;
  /** How many newer ones send it there sooner. */
  readonly recentMax: number;
}

export const MARGINS: Margins = { lateNs: 1e9, inFlightNs: 10e9, recentNs: 120e9, recentMax: 50_000 };

/** What the previous epoch leaves to a window. */
export interface WindowCarry {
  readonly horizon: number;
  /** The records that have been checked but not released, and those that are yet to be checked. */
  readonly kept: PackedRecords;
  readonly deferred: PackedRecords;
  /** The number of writes of unknown outcome so far. */
  readonly unknownWrites: number;
}

/** A window as the model takes it. */
export interface WindowHistory {
  readonly history: RunHistory;
  readonly counted: Continuation["counted"];
  /** The writes of unknown outcome, by their row among the operations or by their record. */
  readonly writes: ReadonlyMap<number | object, UnknownWrite>;
}

export class Window {
  /** The window has the write of every revision up to this one. */
  readonly horizon: number;
  /** The window has every successful response and event that arrived before this time. */
  readonly completeNs: number;
  readonly deferred: PackedRecords = noRecords();
  /** The segment's writes of unknown outcome. */
  readonly newWrites: UnknownWrite[] = [];
  /** The records outside the two tables, except for writes of unknown outcome. */
  readonly others: ObjectRecord[];
  readonly #carry: WindowCarry;
  readonly #segment: Segment;
  /** The rows that are checked for the first time. */
  readonly #operations: readonly (readonly [Operations, number[]])[];
  readonly #events: readonly (readonly [WatchEvents, Rows])[];
  /** The start of the last linearizable request, which bounds the revisions that earlier responses can have seen. */
  readonly #boundedNs: number;

  constructor(carry: WindowCarry, segment: Segment, margins: Margins) {
    this.#carry = carry;
    this.#segment = segment;
    const waiting = new Operations();
    for (const packed of carry.deferred.operations) addPacked(waiting, packed);
    const operations = [waiting, segment.operations];
    const events = [WatchEvents.of(carry.deferred.events, waiting.texts), segment.watchEvents];
    const others = carry.deferred.others.concat(modelRecordsOf(segment));
    const entries = entriesOf(recordLists(others));
    // While clocks drift, what a renewal guarantees depends on the terms of the following seconds.
    const hasDrift = segment.custom?.some(({ name }) => name === CLOCK_RATE_ENTRY);
    const arrivedNs = segment.isLast ? Infinity : segment.untilNs - margins.lateNs - (hasDrift ? DETECTION_NS : 0);
    this.horizon = Math.max(carry.horizon, highestBefore(arrivedNs, operations, events, entries));
    this.#boundedNs = segment.isLast ? Infinity : Math.min(arrivedNs, lastStartNs(this.horizon, operations, entries));
    this.completeNs = Math.max(this.#boundedNs, arrivedNs - margins.inFlightNs);
    this.#operations = operations.map((table) => [table, this.#admitOperations(table)]);
    this.#events = events.map((table) => [table, this.#admitEvents(table)]);
    this.others = [...carry.kept.others];
    const entryOf = new Map<ObjectRecord, Entry>(entries.map((entry) => [entry.record, entry]));
    for (const record of others) this.#admit(record, entryOf.get(record));
  }

  /** The window's history with these earlier writes of unknown outcome, and these records of archived leases. */
  with(earlier: readonly UnknownWrite[], leases: readonly LeaseRecord[]): WindowHistory {
    const { kept } = this.#carry;
    const operations = new Operations();
    const others = (leases as readonly ObjectRecord[]).concat(this.others, this.#compactionsInFlight());
    const writes = new Map<number | object, UnknownWrite>();
    const addWrite = (write: UnknownWrite): void => {
      const { record } = write;
      writes.set(record.type === "call" ? record : operations.length, write);
      if (record.type === "call") others.push(record);
      else operations.add(record);
    };
    for (const write of earlier) addWrite(write);
    for (const packed of kept.operations) addPacked(operations, packed);
    const records = new Set([...kept.others, ...leases, ...earlier.map(({ record }) => record)]);
    const keptOperations = operations.length;
    for (const [table, rows] of this.#operations)
      for (const row of rows) addPacked(operations, packOperation(table, row));
    for (const write of this.newWrites) addWrite(write);
    const watchEvents = WatchEvents.of(kept.events, operations.texts);
    const counted = { operations: keptOperations, events: watchEvents.length, records };
    for (const [table, rows] of this.#events) watchEvents.copy(table, rows);
    const { header, events, identities = [], custom = [] } = this.#segment;
    return {
      history: { header, events, operations, watchEvents, ...recordLists(others), identities, custom },
      counted,
      writes,
    };
  }

  /** A deferred compaction may have taken effect already, so the window has it with an unknown outcome. */
  #compactionsInFlight(): ObjectRecord[] {
    const outcome = { kind: "unknown", reason: "it was in flight at the end of the epoch" } as const;
    return this.deferred.others.flatMap((record) =>
      record.type === "compaction" && record.outcome.kind === "ok" ? { ...record, outcome } : [],
    );
  }

  #admitOperations(table: Operations): number[] {
    const rows: number[] = [];
    for (let row = 0; row < table.length; row++) {
      const mustWait = table.isOk(row)
        ? table.revision.get(row) > this.horizon
        : table.endNs.get(row) >= this.#boundedNs && stateErrorOf(table.reason(row)) !== undefined;
      if (table.isUnknown(row) && !table.isGet(row)) this.#addWrite(table.record(row));
      else if (mustWait) this.deferred.operations.push(packOperation(table, row));
      else rows.push(row);
    }
    return rows;
  }

  #admitEvents(table: WatchEvents): Rows {
    const admitted = new Int32Array(table.length);
    const waiting: number[] = [];
    for (let row = 0; row < table.length; row++)
      if (table.atNs.get(row) < this.completeNs) admitted[row - waiting.length] = row;
      else waiting.push(row);
    for (const record of packDeliveries(table, waiting)) this.deferred.events.push(record);
    return admitted.subarray(0, table.length - waiting.length);
  }

  #admit(record: ObjectRecord, entry: Entry | undefined): void {
    const isUnknownCall = record.type === "call" && record.outcome.kind === "unknown";
    if (isUnknownCall && simpleCalls(record.request).some(({ kind }) => kind !== "range")) this.#addWrite(record);
    else if (this.#mustWait(record, entry)) this.deferred.others.push(record);
    else this.others.push(record);
  }

  #mustWait(record: ObjectRecord, entry: Entry | undefined): boolean {
    if (record.type === "watcher") return record.atNs >= this.completeNs;
    if (record.type === "lease" && record.action === "keepalive") return record.endNs >= this.completeNs;
    if (entry === undefined || isLocalFutureError(record)) return false;
    return lacksRevision(entry) ? record.endNs >= this.#boundedNs : entry.revision > this.horizon;
  }

  #addWrite(record: UnknownWrite["record"]): void {
    this.newWrites.push({ id: this.#carry.unknownWrites + this.newWrites.length, record });
  }
}

/** Whether a response depends on the store's state without naming a revision: some errors, and a lease's keys. */
export function lacksRevision({ record }: Entry): boolean {
  if (record.type === "watcher") return false;
  if (record.outcome.kind === "failed") return stateErrorOf(record.outcome.reason) !== undefined;
  return record.type === "lease" && record.action === "time-to-live";
}

/** Earlier responses to its client refute this error, and the past may forget those while it waits. */
function isLocalFutureError(record: ObjectRecord): boolean {
  if (record.type !== "call" || record.outcome.kind !== "failed") return false;
  return isSerializable(record.request) && stateErrorOf(record.outcome.reason) === ETCD_MESSAGES.futureRevision;
}

function modelRecordsOf(segment: RunHistory): ObjectRecord[] {
  const { watchers, leases, calls = [], lists = [], compactions = [] } = segment;
  return [watchers, leases, calls, lists, compactions].flat();
}

/** The highest revision of a response or event that arrived before `ns`. */
function highestBefore(
  ns: number,
  operations: readonly Operations[],
  events: readonly WatchEvents[],
  entries: readonly Entry[],
): number {
  let highest = 0;
  for (const table of operations)
    for (let row = 0; row < table.length; row++)
      if (table.isOk(row) && table.endNs.get(row) < ns) highest = Math.max(highest, table.revision.get(row));
  for (const table of events)
    for (let row = 0; row < table.length; row++)
      if (table.atNs.get(row) < ns) highest = Math.max(highest, table.revision.get(row));
  for (const { record, revision } of entries)
    if ((record.type === "watcher" ? record.atNs : record.endNs) < ns) highest = Math.max(highest, revision);
  return highest;
}

/** The latest start of a linearizable request whose revision is at most `horizon`. */
function lastStartNs(horizon: number, operations: readonly Operations[], entries: readonly Entry[]): number {
  let lastNs = 0;
  for (const table of operations)
    for (let row = 0; row < table.length; row++)
      if (table.isOk(row) && !table.isSerializable(row) && table.revision.get(row) <= horizon)
        lastNs = Math.max(lastNs, table.startNs.get(row));
  for (const { record, revision, claim } of entries)
    if (record.type !== "watcher" && claim !== "witness" && revision <= horizon)
      lastNs = Math.max(lastNs, record.startNs);
  return lastNs;
}
