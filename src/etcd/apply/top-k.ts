/**
 * Top-k selection for large sorted ranges. It receives up to millions of key-values in key order and keeps the first
 * ones in the requested order. Those that cannot be in the result are dropped without copying, and sorting is done
 * in slices.
 */
import { type RangeRequest, SortOrder } from "../../proto/gen/etcdserverpb.ts";
import type { StoredKeyValue } from "../model.ts";
import { copyOf, orderOf, type RangeOrder, type SortKey } from "./range.ts";
import { type SliceMeter, type Slices, sortInSlices } from "./slices.ts";

interface Candidate {
  readonly kv: StoredKeyValue;
  readonly by: SortKey;
}

export class TopK {
  readonly #wanted: number;
  /** The requested sort order, or null to sort by key. */
  readonly #order: RangeOrder | null;
  readonly #isBackwards: boolean;
  readonly #meter: SliceMeter;
  #kept: Candidate[] = [];
  /**
   * The last of the top k items, once that many are sorted. A candidate that does not sort before it can be dropped.
   */
  #last: Candidate | null = null;

  constructor(request: RangeRequest, limit: number, meter: SliceMeter) {
    this.#wanted = limit;
    this.#order = orderOf(request);
    this.#isBackwards = this.#order === null && request.sortOrder === SortOrder.DESCEND;
    this.#meter = meter;
  }

  /** Adds a candidate, and copies it if it is kept. */
  add(kv: StoredKeyValue): void {
    if (this.#order === null) this.#kept.push({ kv: copyOf(kv), by: 0 });
    else {
      const { sortKey, compare } = this.#order;
      if (this.#last !== null && compare(sortKey(kv), this.#last.by) >= 0) {
        this.#discard(kv);
        return;
      }
      const copy = copyOf(kv);
      this.#kept.push({ kv: copy, by: sortKey(copy) });
    }
  }

  /** Whether the caller should call `arrange` before adding more. */
  get isFull(): boolean {
    return this.#kept.length >= 2 * this.#wanted;
  }

  /** Sorts the candidates and drops those beyond the limit. */
  *arrange(): Slices<void> {
    const order = this.#order;
    const sorted =
      order === null ? this.#kept : yield* sortInSlices(this.#kept, (a, b) => order.compare(a.by, b.by), this.#meter);
    this.#kept = this.#isBackwards ? sorted.slice(-this.#wanted) : sorted.slice(0, this.#wanted);
    const dropped = this.#isBackwards ? sorted.slice(0, -this.#wanted) : sorted.slice(this.#wanted);
    for (const { kv } of dropped) this.#discard(kv);
    this.#last = this.#kept.length === this.#wanted ? (this.#kept.at(-1) ?? null) : null;
  }

  /** Returns the result of the last `arrange`. */
  result(): readonly StoredKeyValue[] {
    const kvs = this.#kept.map(({ kv }) => kv);
    return this.#isBackwards ? kvs.reverse() : kvs;
  }

  #discard({ key, value }: StoredKeyValue): void {
    this.#meter.discard(key.length + value.length);
  }
}
