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

/** Records that are kept in columns. */
interface Table<Row> {
  readonly length: number;
  record(row: number): Row;
}

/** What a run has taken down so far. */
export interface TakenDown {
  readonly operations: Table<OperationRecord> & {
    readonly startNs: { get(row: number): number };
    isOpen(row: number): boolean;
  };
  readonly watchEvents: Table<WatchEventRecord> & { readonly atNs: { get(row: number): number } };
  readonly watchers: readonly WatcherRecord[];
  readonly leases: readonly LeaseRecord[];
  readonly lists: readonly (ListRecord | CompactionRecord | LockRecord | CustomRecord)[];
}

/**
 * Gives a run's records in the order of its history, each once, while the run goes on: operations in the order of their starts, and
 * between them what was sent to watchers, and what was answered to others, by then.
 */
export class HistoryCursor {
  readonly #taken: TakenDown;
  #operation = 0;
  #event = 0;
  #watcher = 0;
  #lease = 0;
  #list = 0;

  constructor(taken: TakenDown) {
    this.#taken = taken;
  }

  /** Nothing is left, and nothing is under way. */
  get isAtEnd(): boolean {
    return this.#operation === this.#taken.operations.length;
  }

  /** What is certain by now: everything before the first operation that has not ended. */
  *take(): Generator<HistoryRecord> {
    const { operations } = this.#taken;
    while (this.#operation < operations.length) {
      yield* this.#arrivals(operations.startNs.get(this.#operation));
      if (operations.isOpen(this.#operation)) return;
      yield operations.record(this.#operation++);
    }
    yield* this.#arrivals(Number.POSITIVE_INFINITY);
  }

  /**
   * What arrived before `limitNs`. What opens a watcher sorts before events of the same instant, what closes it after them: the clock
   * need not have moved between the two.
   */
  *#arrivals(limitNs: number): Generator<HistoryRecord> {
    const { watchEvents, watchers, leases, lists } = this.#taken;
    for (;;) {
      const [life, lease, list] = [watchers[this.#watcher], leases[this.#lease], lists[this.#list]];
      const lifeNs = life?.atNs ?? Number.POSITIVE_INFINITY;
      const eventNs = this.#event < watchEvents.length ? watchEvents.atNs.get(this.#event) : Number.POSITIVE_INFINITY;
      const answerNs = Math.min(lease?.endNs ?? Number.POSITIVE_INFINITY, list?.endNs ?? Number.POSITIVE_INFINITY);
      if (Math.min(lifeNs, eventNs, answerNs) >= limitNs) return;
      if (answerNs <= Math.min(lifeNs, eventNs)) {
        const isLease = lease?.endNs === answerNs;
        if (isLease) this.#lease++;
        else this.#list++;
        yield (isLease ? lease : list) as HistoryRecord;
      } else if (life !== undefined && (lifeNs < eventNs || (lifeNs === eventNs && life.what === "opened"))) {
        this.#watcher++;
        yield life;
      } else yield watchEvents.record(this.#event++);
    }
  }
}
