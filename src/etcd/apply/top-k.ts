/**
 * Top-k selection for large sorted ranges. It receives up to millions of key-values in key order and keeps the first
 * ones in the requested order. Those that cannot be in the result are dropped without copying, and sorting yields to
 * the event loop.
 */
import { type RangeRequest, SortOrder } from "../../proto/gen/etcdserverpb.ts";
import type { StoredKeyValue } from "../model.ts";
import { copyOf, orderOf, type RangeOrder, type SortKey } from "./range.ts";

interface Candidate {
  readonly kv: StoredKeyValue;
  readonly by: SortKey;
}

/** Number of items to sort or merge between pauses. */
const SORT_SLICE_ITEMS = 2000;

export class TopK {
  readonly #wanted: number;
  /** The requested sort order, or null to sort by key. */
  readonly #order: RangeOrder | null;
  readonly #isBackwards: boolean;
  /** Yields to the event loop. Resolves with false if a snapshot replaced the store, which aborts the sort. */
  readonly #pause: () => Promise<boolean>;
  #kept: Candidate[] = [];
  /**
   * The last of the top k items, once that many are sorted. A candidate that does not sort before it can be dropped.
   */
  #last: Candidate | null = null;

  constructor(request: RangeRequest, limit: number, pause: () => Promise<boolean>) {
    this.#wanted = limit;
    this.#order = orderOf(request);
    this.#isBackwards = this.#order === null && request.sortOrder === SortOrder.DESCEND;
    this.#pause = pause;
  }

  /** Adds a candidate, and copies it if it is kept. */
  add(kv: StoredKeyValue): void {
    if (this.#order === null) this.#kept.push({ kv: copyOf(kv), by: 0 });
    else {
      const { sortKey, compare } = this.#order;
      if (this.#last !== null && compare(sortKey(kv), this.#last.by) >= 0) return;
      const copy = copyOf(kv);
      this.#kept.push({ kv: copy, by: sortKey(copy) });
    }
  }

  /** Whether the caller should call `arrange` before adding more. */
  get isFull(): boolean {
    return this.#kept.length >= 2 * Math.max(this.#wanted, SORT_SLICE_ITEMS);
  }

  /** Sorts the candidates and drops those beyond the limit. Resolves with false if `pause` aborted the sort. */
  async arrange(): Promise<boolean> {
    const sorted = this.#order === null ? this.#kept : await this.#sort(this.#kept, this.#order.compare);
    if (sorted === null) return false;
    this.#kept = this.#isBackwards ? sorted.slice(-this.#wanted) : sorted.slice(0, this.#wanted);
    this.#last = this.#kept.length === this.#wanted ? (this.#kept.at(-1) ?? null) : null;
    return true;
  }

  /** Returns the result of the last `arrange`. */
  result(): readonly StoredKeyValue[] {
    const kvs = this.#kept.map(({ kv }) => kv);
    return this.#isBackwards ? kvs.reverse() : kvs;
  }

  /** A stable bottom-up merge sort that pauses between slices. */
  async #sort(items: readonly Candidate[], compare: RangeOrder["compare"]): Promise<Candidate[] | null> {
    let runs: Candidate[][] = [];
    for (let at = 0; at < items.length; at += SORT_SLICE_ITEMS) {
      runs.push(items.slice(at, at + SORT_SLICE_ITEMS).sort((a, b) => compare(a.by, b.by)));
      if (!(await this.#pause())) return null;
    }
    while (runs.length > 1) {
      const merged: Candidate[][] = [];
      for (let i = 0; i < runs.length; i += 2) {
        const run = await this.#merge(runs[i] as Candidate[], runs[i + 1] ?? [], compare);
        if (run === null) return null;
        merged.push(run);
      }
      runs = merged;
    }
    return runs[0] ?? [];
  }

  async #merge(a: Candidate[], b: Candidate[], compare: RangeOrder["compare"]): Promise<Candidate[] | null> {
    if (b.length === 0) return a;
    const merged: Candidate[] = [];
    let i = 0;
    let j = 0;
    while (i < a.length || j < b.length) {
      const left = a[i];
      const right = b[j];
      if (right === undefined || (left !== undefined && compare(left.by, right.by) <= 0)) {
        merged.push(left as Candidate);
        i++;
      } else {
        merged.push(right);
        j++;
      }
      if (merged.length % SORT_SLICE_ITEMS === 0 && !(await this.#pause())) return null;
    }
    return merged;
  }
}
