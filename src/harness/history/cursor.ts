/** Merges the recorder's tables into the single ordered stream of records that the history file holds. */
import type {
  CompactionRecord,
  CustomRecord,
  HistoryRecord,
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

/** The records of a run so far. */
export interface RecordedTables {
  readonly operations: Table<OperationRecord> & {
    readonly startNs: { get(row: number): number };
    isOpen(row: number): boolean;
  };
  readonly watchEvents: Table<WatchEventRecord> & { readonly atNs: { get(row: number): number } };
  readonly watchers: readonly WatcherRecord[];
  readonly leases: readonly LeaseRecord[];
  readonly otherRecords: readonly (ListRecord | CompactionRecord | LockRecord | CustomRecord)[];
}

/**
 * Yields each record of a run once, in history order, while the run is in progress: operations by start time,
 * interleaved with the watch events and other records that had arrived by then.
 */
export class HistoryCursor {
  readonly #tables: RecordedTables;
  #operation = 0;
  #event = 0;
  #watcher = 0;
  #lease = 0;
  #other = 0;

  constructor(tables: RecordedTables) {
    this.#tables = tables;
  }

  /** Whether every operation has been yielded. */
  get isAtEnd(): boolean {
    return this.#operation === this.#tables.operations.length;
  }

  /** Yields the records whose position is final: everything before the first operation still in flight. */
  *take(): Generator<HistoryRecord> {
    const { operations } = this.#tables;
    while (this.#operation < operations.length) {
      yield* this.#arrivals(operations.startNs.get(this.#operation));
      if (operations.isOpen(this.#operation)) return;
      yield operations.record(this.#operation++);
    }
    yield* this.#arrivals(Number.POSITIVE_INFINITY);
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
