/**
 * Serves the pages of a list from one snapshot. Each page has the count of all remaining keys, so executing each on its
 * own would take time quadratic in the length of the list.
 */
import { partitionPoint } from "../../../base/partition-point.ts";
import type { KeyRange } from "../../model/calls.ts";
import { type KeyChange, type ModelStore, precedes } from "./store.ts";

/** The lists of more API servers than this at a time are still checked, but slowly. */
const SNAPSHOTS_MAX = 32;
/** A smaller range is not worth a place. */
const SNAPSHOT_KEYS_MIN = 1000;

/** The keys of a range that exist at a revision, in order. */
interface Snapshot {
  readonly range: KeyRange;
  readonly revision: number;
  readonly kvs: readonly KeyChange[];
}

/** A store can have only one. */
export class Snapshots {
  readonly #store: ModelStore;
  /** Oldest first. */
  #kept: readonly Snapshot[] = [];

  constructor(store: ModelStore) {
    this.#store = store;
    store.onChange((revision) => this.#dropFrom(revision));
  }

  /** The first `length` keys of `range` that exist at `revision`, and the number of all that do. */
  page(range: KeyRange, revision: number, length: number): { readonly kvs: KeyChange[]; readonly count: number } {
    const { kvs } = this.#covering(range, revision);
    const start = partitionPoint(kvs, ({ key }) => precedes(key.name, range.key));
    return { kvs: kvs.slice(start, start + length), count: kvs.length - start };
  }

  #covering(range: KeyRange, revision: number): Snapshot {
    const kept = this.#kept.find(
      (one) =>
        one.revision === revision && one.range.rangeEnd === range.rangeEnd && !precedes(range.key, one.range.key),
    );
    if (kept !== undefined) return kept;
    const kvs: KeyChange[] = [];
    for (const key of this.#store.keysIn(range)) {
      const kv = key.at(revision);
      if (kv !== null) kvs.push(kv);
    }
    const snapshot = { range, revision, kvs };
    if (kvs.length >= SNAPSHOT_KEYS_MIN) this.#kept = [...this.#kept, snapshot].slice(-SNAPSHOTS_MAX);
    return snapshot;
  }

  /** Drops the snapshots that a change of the log at `revision` outdates. */
  #dropFrom(revision: number): void {
    if (this.#kept.length > 0) this.#kept = this.#kept.filter((one) => one.revision < revision);
  }
}
