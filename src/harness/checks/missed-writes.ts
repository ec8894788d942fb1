/** Finds the first acknowledged write that each read of a range missed, without visiting the keys of each range. */
import { partitionPoint } from "../../base/partition-point.ts";
import { precedes } from "./model/store.ts";
import { rowsFrom, sortedBy } from "./rows.ts";

export interface AcknowledgedWrite {
  readonly key: string;
  readonly revision: number;
  readonly endNs: number;
}

/** A read of the keys in [from, to), which shows all writes up to `revision` and none after it. */
export interface RangeRead {
  readonly from: string;
  readonly to: string;
  readonly revision: number;
}

/**
 * For each read, the earliest `endNs` among the writes to its keys that it does not show, or infinity. The reads are
 * taken from the newest revision down, so writes only enter the tree, and each read or write costs O(log keys).
 */
export function firstMissedNs(reads: readonly RangeRead[], writes: readonly AcknowledgedWrite[]): Float64Array {
  const keys = [...new Set(writes.map(({ key }) => key))].sort((a, b) => (precedes(a, b) ? -1 : 1));
  const positionOf = (bound: string): number => partitionPoint(keys, (key) => precedes(key, bound));
  const pending = writes.toSorted((a, b) => a.revision - b.revision);
  const missed = new RangeMinimum(keys.length);
  const firstNs = new Float64Array(reads.length);
  for (const i of sortedBy(rowsFrom(0, reads.length), (at) => -(reads[at] as RangeRead).revision)) {
    const { from, to, revision } = reads[i] as RangeRead;
    for (let write = pending.at(-1); write !== undefined && write.revision > revision; write = pending.at(-1)) {
      missed.lower(positionOf(write.key), write.endNs);
      pending.pop();
    }
    firstNs[i] = missed.minimum(positionOf(from), positionOf(to));
  }
  return firstNs;
}

/** A segment tree over values that start at infinity and only fall. Node `n` has the children `2n` and `2n + 1`. */
class RangeMinimum {
  readonly #length: number;
  readonly #nodes: Float64Array;

  constructor(length: number) {
    this.#length = length;
    this.#nodes = new Float64Array(2 * length).fill(Number.POSITIVE_INFINITY);
  }

  lower(position: number, value: number): void {
    for (let node = this.#length + position; node > 0 && value < (this.#nodes[node] as number); node >>= 1)
      this.#nodes[node] = value;
  }

  /** The least value in [from, to). */
  minimum(from: number, to: number): number {
    let least = Number.POSITIVE_INFINITY;
    for (let left = this.#length + from, right = this.#length + to; left < right; left >>= 1, right >>= 1) {
      if (left & 1) least = Math.min(least, this.#nodes[left++] as number);
      if (right & 1) least = Math.min(least, this.#nodes[--right] as number);
    }
    return least;
  }
}
