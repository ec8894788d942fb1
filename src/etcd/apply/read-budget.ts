/**
 * Limits how much one request reads from the store. A transaction may cover the whole keyspace thousands of times, so
 * both its time and its memory are charged, in bytes. Once the budget is exceeded, every read returns nothing, and the
 * caller discards the results.
 */
import type { Revision } from "../../base/ids.ts";
import type { KeyValue } from "../../proto/gen/mvccpb.ts";
import { KV_OVERHEAD_BYTES, type StoredKeyValue } from "../model.ts";
import type { KeyRange } from "../mvcc/key.ts";
import type { RangeOptions, RangeResult, StoreView } from "../mvcc/view.ts";
import { copyOf, type RangeSource } from "./range.ts";

/** The default of --max-txn-read-bytes. */
export const READ_MAX_BYTES: number = 128 * 1024 ** 2;
export const UNLIMITED: number = Number.MAX_SAFE_INTEGER;
/** A budget that is exceeded from the start, so nothing is read. */
export const NO_READS = -1;

/** Bytes charged to the read budget for each key that a range examines in the index, including deleted keys. */
const VISIT_BYTES = 16;

export class ReadBudget implements RangeSource {
  readonly view: StoreView;
  readonly #maxBytes: number;
  #spentBytes = 0;
  #revisions: Pick<StoreView, "writeRevision" | "compactedRevision">;

  constructor(view: StoreView, maxBytes: number) {
    this.view = view;
    this.#maxBytes = maxBytes;
    this.#revisions = view;
  }

  /** A budget that keeps reading the current revision while entries are applied. Pin the view if it lives that long. */
  static atCurrentRevision(view: StoreView, maxBytes: number): ReadBudget {
    const budget = new ReadBudget(view, maxBytes);
    budget.#revisions = { writeRevision: view.revision, compactedRevision: view.compactedRevision };
    return budget;
  }

  get spentBytes(): number {
    return this.#spentBytes;
  }

  get isExceeded(): boolean {
    return this.#spentBytes > this.#maxBytes;
  }

  get writeRevision(): Revision {
    return this.#revisions.writeRevision;
  }

  get compactedRevision(): Revision {
    return this.#revisions.compactedRevision;
  }

  /** Charges a key-value that goes into the response. */
  keep(kv: KeyValue): void {
    if (!this.isExceeded) this.#spentBytes += KV_OVERHEAD_BYTES + sizeOf(kv);
  }

  /** Charges for examining `keys` keys in the index. */
  visit(keys: number): void {
    this.#spentBytes += keys * VISIT_BYTES;
  }

  get(key: Uint8Array, at: Revision): StoredKeyValue | null {
    const kv = this.isExceeded ? null : this.view.get(key, at);
    if (kv !== null) this.keep(kv);
    return kv;
  }

  count(range: KeyRange, at: Revision): number {
    if (this.isExceeded) return 0;
    const { count, visited } = this.view.countSlice(range, at, Math.floor(this.#leftBytes() / VISIT_BYTES) + 1);
    this.visit(visited);
    return count;
  }

  range(range: KeyRange, { at, limit, keysOnly = false }: RangeOptions): RangeResult {
    const count = this.count(range, at);
    const wanted = limit > 0 ? Math.min(limit, count) : count;
    if (!this.isExceeded) this.#spentBytes += wanted * KV_OVERHEAD_BYTES;
    const kvs: StoredKeyValue[] = [];
    this.#scan(range, { at, limit: wanted, keysOnly }, (kv) => kvs.push(keysOnly ? kv : copyOf(kv)));
    return { kvs, count };
  }

  /** Reads a key's newest version for a compare. No overhead is charged, because the result is not retained. */
  inspect(key: Uint8Array): StoredKeyValue | null {
    const kv = this.isExceeded ? null : this.view.get(key, this.writeRevision);
    if (kv !== null) this.#spentBytes += sizeOf(kv);
    return kv;
  }

  /** Charges for the keys and values that a compare has read in a range. */
  inspected(bytes: number): void {
    this.#spentBytes += bytes;
  }

  #scan(range: KeyRange, options: RangeOptions, visit: (kv: StoredKeyValue) => void): void {
    if (this.isExceeded || options.limit === 0) return;
    this.view.scan(range, { ...options, maxBytes: this.#leftBytes() + 1 }, (kv) => {
      this.#spentBytes += sizeOf(kv);
      visit(kv);
    });
  }

  #leftBytes(): number {
    return this.#maxBytes - this.#spentBytes;
  }
}

function sizeOf({ key, value }: KeyValue): number {
  return key.length + value.length;
}
