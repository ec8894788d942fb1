/** Merges the recorder's tables into the single ordered stream of records that the history file holds. */
import type {
  CallRecord,
  CompactionRecord,
  CustomRecord,
  HistoryRecord,
  IdentityRecord,
  LeaseRecord,
  ListRecord,
  LockRecord,
  OperationRecord,
  WatchEventRecord,
  WatcherRecord,
} from "../model/history.ts";

/** Records stored in columns. */
interface Table<Row> {
  readonly length: number;
  record(row: number): Row;
}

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
export interface RecordedTables {
  readonly operations: Table<OperationRecord> & {
    readonly startNs: { get(row: number): number };
    isOpen(row: number): boolean;
  };
  readonly watchEvents: Table<WatchEventRecord> & { readonly atNs: { get(row: number): number } };
  readonly watchers: readonly WatcherRecord[];
  readonly leases: readonly LeaseRecord[];
  readonly otherRecords: readonly OtherRecord[];
  readonly reserved: readonly Reservation[];
}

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

  constructor(tables: RecordedTables) {
    this.#tables = tables;
  }

  /** Whether every operation and every reserved request has been yielded. */
  get isAtEnd(): boolean {
    const { operations, reserved } = this.#tables;
    return this.#operation === operations.length && this.#reserved === reserved.length;
  }

  /**
   * Yields the records whose position is final: everything before the first operation or reserved request that is still
   * in flight. A file that ends anywhere therefore has every write that started before its last record did.
   */
  *take(): Generator<HistoryRecord> {
    const { operations, reserved } = this.#tables;
    while (!this.isAtEnd) {
      const request = reserved[this.#reserved];
      const operationNs =
        this.#operation < operations.length ? operations.startNs.get(this.#operation) : Number.POSITIVE_INFINITY;
      if (request !== undefined && request.startNs < operationNs) {
        yield* this.#arrivals(request.startNs);
        if (request.record === null) return;
        this.#reserved++;
        yield request.record;
      } else {
        yield* this.#arrivals(operationNs);
        if (operations.isOpen(this.#operation)) return;
        yield operations.record(this.#operation++);
      }
    }
    // The consumer may pause between records, and a request that starts meanwhile must precede later arrivals.
    for (const record of this.#arrivals(Number.POSITIVE_INFINITY)) {
      yield record;
      if (!this.isAtEnd) return;
    }
  }

  /**
   * Yields the records that arrived before `limitNs`. Timestamps can be equal, so on a tie a watcher's `opened` record
   * sorts before its events and its `closed` record after them.
   */
  *#arrivals(limitNs: number): Generator<HistoryRecord> {
    const { watchEvents, watchers, leases, otherRecords } = this.#tables;
    for (;;) {
      const [lifecycle, lease, other] = [watchers[this.#watcher], leases[this.#lease], otherRecords[this.#other]];
      const lifecycleNs = lifecycle?.atNs ?? Number.POSITIVE_INFINITY;
      const eventNs = this.#event < watchEvents.length ? watchEvents.atNs.get(this.#event) : Number.POSITIVE_INFINITY;
      const responseNs = Math.min(lease?.endNs ?? Number.POSITIVE_INFINITY, other?.endNs ?? Number.POSITIVE_INFINITY);
      if (Math.min(lifecycleNs, eventNs, responseNs) >= limitNs) return;
      if (responseNs <= Math.min(lifecycleNs, eventNs)) {
        const isLease = lease?.endNs === responseNs;
        if (isLease) this.#lease++;
        else this.#other++;
        yield (isLease ? lease : other) as HistoryRecord;
      } else if (
        lifecycle !== undefined &&
        (lifecycleNs < eventNs || (lifecycleNs === eventNs && lifecycle.what === "opened"))
      ) {
        this.#watcher++;
        yield lifecycle;
      } else yield watchEvents.record(this.#event++);
    }
  }
}
