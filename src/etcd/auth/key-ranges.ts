/** Interval sets for permission checks. */
import { isEmptyRange, type KeyRange } from "../mvcc/key.ts";
import { PermissionTree } from "./permission-tree.ts";

/** The union of several key ranges. */
export class KeyRanges {
  /** Sorted and merged, so that no two ranges overlap or touch. */
  readonly #ranges: readonly KeyRange[];
  readonly #granted: readonly KeyRange[];
  #tree: PermissionTree | undefined;

  constructor(ranges: readonly KeyRange[]) {
    this.#granted = ranges;
    const merged: KeyRange[] = [];
    const sorted = ranges.filter((range) => !isEmptyRange(range)).sort((a, b) => (a.from < b.from ? -1 : 1));
    for (const range of sorted) {
      const last = merged.at(-1);
      if (last === undefined || (last.to !== null && last.to < range.from)) merged.push(range);
      else if (last.to !== null && (range.to === null || range.to > last.to))
        merged[merged.length - 1] = { from: last.from, to: range.to };
    }
    this.#ranges = merged;
  }

  /** Whether every key of the range is covered. For an empty range, whether its start key is. */
  cover({ from, to }: KeyRange): boolean {
    // Binary search for the last range that starts at or before `from`.
    let [low, high] = [0, this.#ranges.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#ranges[middle] as KeyRange).from <= from) low = middle + 1;
      else high = middle;
    }
    const found = this.#ranges[low - 1];
    if (found === undefined) return false;
    if (found.to === null) return true;
    return to !== null && to <= found.to && from < found.to;
  }

  /** Whether Go etcd allows this range, whose end precedes its start. */
  coverInverted(from: string, to: string): boolean {
    this.#tree ??= new PermissionTree(this.#granted);
    return this.#tree.allowsInverted(from, to);
  }
}
