/** Merges the recorder's tables into the single ordered stream of records that the history file holds. */
import {
  type CallRecord,
  type CompactionRecord,
  type CustomRecord,
  type HistoryHeader,
  type HistoryRecord,
  type IdentityRecord,
  type LeaseRecord,
  type ListRecord,
  type LockRecord,
  packsEvents,
  type WatcherRecord,
} from "../model/history.ts";
import { DELIVERIES_MAX, packDeliveries } from "./deliveries.ts";
import type { Lines } from "./lines.ts";
import type { Operations } from "./operations.ts";
import type { WatchEvents } from "./watch-events.ts";

/** A request other than an operation that can change the store: a call, a lease's revocation or a compaction. */
export type WriteRecord = CallRecord | LeaseRecord | CompactionRecord;

/** The place of such a request in the history. `record` is null while it is in flight. */
export interface Reservation {
  readonly startNs: number;
  record: WriteRecord | null;
}

/** A record that is placed in the history by its end. */
export type OtherRecord = CallRecord | IdentityRecord | ListRecord | CompactionRecord | LockRecord | CustomRecord;

/** The records of a run so far. */
interface RecordedTables {
  readonly operations: Operations;
  readonly watchEvents: WatchEvents;
  readonly watchers: readonly WatcherRecord[];
  readonly leases: readonly LeaseRecord[];
  readonly otherRecords: readonly OtherRecord[];
  readonly reserved: readonly Reservation[];
  /** Whether an operation has started that `operations` does not have yet. Default: false. */
  readonly isBehind?: boolean;
  /** The earliest arrival of a response that `otherRecords` does not have yet. Default: infinity. */
  readonly heldFromNs?: number;
}

/** How many records of each table lie before the end of an epoch. */
export type EpochEnd = Readonly<Record<Exclude<keyof RecordedTables, "isBehind" | "heldFromNs"> | "untilNs", number>>;

/** Stands for the watch event that the cursor has just passed. */
const EVENT = Symbol("event");

/**
 * Yields each record of a run once, in history order, while the run is in progress: operations and reserved requests
 * by start time, interleaved with the watch events and other records that had arrived by then.
 */
export class HistoryCursor {
  readonly #tables: RecordedTables;
  #operation = 0;
  #reserved = 0;
  #event = 0;
  #watcher = 0;
  #lease = 0;
  #other = 0;
  #untilNs = Number.POSITIVE_INFINITY;
  #isAtEpochEnd = false;
  readonly #packsEvents: boolean;
  /** The watch events that `appendTo` has passed and not yet packed. */
  readonly #unpacked: number[] = [];

  /** `header` is that of the file to which `appendTo` writes. It tells whether events become `deliveries` records. */
  constructor(tables: RecordedTables, header?: HistoryHeader) {
    this.#tables = tables;
    this.#packsEvents = header !== undefined && packsEvents(header);
  }

  /** Whether every operation and every reserved request has been yielded. */
  get isAtEnd(): boolean {
    const { operations, reserved } = this.#tables;
    return this.#operation === operations.length && this.#reserved === reserved.length;
  }

  /** Holds back the records from `untilNs` on, which must not be in the future, until `nextEpoch`. */
  endEpochAt(untilNs: number): void {
    this.#untilNs = untilNs;
  }

  /** Whether every record before the time of `endEpochAt` has been yielded. */
  get isAtEpochEnd(): boolean {
    return this.#isAtEpochEnd;
  }

  /** Goes on after the end of an epoch. The caller must pass the result to `Recorder.release` at once. */
  nextEpoch(): EpochEnd {
    const end = {
      untilNs: this.#untilNs,
      operations: this.#operation,
      watchEvents: this.#event,
      watchers: this.#watcher,
      leases: this.#lease,
      otherRecords: this.#other,
      reserved: this.#reserved,
    };
    this.#watcher = 0;
    this.#lease = 0;
    this.#other = 0;
    this.#reserved = 0;
    this.#untilNs = Number.POSITIVE_INFINITY;
    this.#isAtEpochEnd = false;
    return end;
  }

  /** Yields the records whose position is final. */
  *take(): Generator<HistoryRecord> {
    const { operations, watchEvents } = this.#tables;
    for (let next = this.#next(); next !== null; next = this.#next()) {
      if (next === EVENT) yield watchEvents.record(this.#event - 1);
      else yield typeof next === "number" ? operations.record(next) : next;
    }
  }

  /** Appends the next record to `lines`. Returns false if no further record's position is final. */
  appendTo(lines: Lines): boolean {
    const next = this.#next();
    if (next === EVENT) this.#appendEvent(lines, this.#event - 1);
    else if (typeof next === "number") lines.operation(this.#tables.operations, next);
    else {
      // Events may follow later requests, but a file that ends after a watcher's record must have the events before it.
      if (next === null || next.type === "watcher") this.#pack(lines);
      if (next !== null) lines.record(next);
    }
    return next !== null;
  }

  #appendEvent(lines: Lines, row: number): void {
    const { watchEvents } = this.#tables;
    if (!this.#packsEvents) {
      lines.record(watchEvents.record(row));
      return;
    }
    // The reader of a truncated file relies on no other line lying among the events of one response.
    const isFull = this.#unpacked.length >= DELIVERIES_MAX;
    if (isFull && watchEvents.atNs.get(row) !== watchEvents.atNs.get(row - 1)) this.#pack(lines);
    this.#unpacked.push(row);
  }

  #pack(lines: Lines): void {
    if (this.#unpacked.length === 0) return;
    for (const record of packDeliveries(this.#tables.watchEvents, this.#unpacked)) lines.record(record);
    this.#unpacked.length = 0;
  }

  /**
   * Advances to the next record, and returns it or an operation's row. Returns null at the first operation or reserved
   * request that is still in flight, or yet to be recorded. A file that ends anywhere therefore has every write that
   * started before its last record did. It also returns null at a response that is still being decoded.
   */
  #next(): HistoryRecord | typeof EVENT | number | null {
    const { operations, reserved, heldFromNs = Number.POSITIVE_INFINITY } = this.#tables;
    const request = reserved[this.#reserved];
    const hasOperation = this.#operation < operations.length;
    if (!hasOperation && this.#tables.isBehind === true) return null;
    const operationNs = hasOperation ? operations.startNs.get(this.#operation) : Number.POSITIVE_INFINITY;
    const isRequestFirst = request !== undefined && request.startNs < operationNs;
    const startNs = isRequestFirst ? request.startNs : operationNs;
    const limitNs = Math.min(startNs, this.#untilNs);
    const arrival = this.#arrival(Math.min(limitNs, heldFromNs));
    if (arrival !== null) return arrival;
    if (heldFromNs < limitNs) return null;
    if (startNs >= this.#untilNs) {
      this.#isAtEpochEnd = Number.isFinite(this.#untilNs);
      return null;
    }
    if (!isRequestFirst) return operations.isOpen(this.#operation) ? null : this.#operation++;
    if (request.record !== null) this.#reserved++;
    return request.record;
  }

  /**
   * Advances to the next record that arrived before `limitNs`, if there is one. Timestamps can be equal, so on a tie a
   * watcher's `opened` record sorts before its events and its `closed` record after them.
   */
  #arrival(limitNs: number): HistoryRecord | typeof EVENT | null {
    const { watchEvents, watchers, leases, otherRecords } = this.#tables;
    const lifecycle = watchers[this.#watcher];
    const lease = leases[this.#lease];
    const lifecycleNs = lifecycle?.atNs ?? Number.POSITIVE_INFINITY;
    const eventNs = this.#event < watchEvents.length ? watchEvents.atNs.get(this.#event) : Number.POSITIVE_INFINITY;
    const otherNs = otherRecords[this.#other]?.endNs ?? Number.POSITIVE_INFINITY;
    const responseNs = Math.min(lease?.endNs ?? Number.POSITIVE_INFINITY, otherNs);
    if (Math.min(lifecycleNs, eventNs, responseNs) >= limitNs) return null;
    if (responseNs <= Math.min(lifecycleNs, eventNs))
      return (lease?.endNs === responseNs ? leases[this.#lease++] : otherRecords[this.#other++]) as HistoryRecord;
    if (lifecycleNs < eventNs || (lifecycleNs === eventNs && lifecycle?.what === "opened"))
      return watchers[this.#watcher++] as WatcherRecord;
    this.#event++;
    return EVENT;
  }
}
