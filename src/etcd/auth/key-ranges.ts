/** Interval sets for permission checks. */
import { partitionPoint } from "../../base/partition-point.ts";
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
    const found = this.rangeOf(from);
    return found !== null && (found.to === null || (to !== null && to <= found.to));
  }

  /** The widest covered range that contains the key, or null. */
  rangeOf(key: string): KeyRange | null {
    const found = this.#ranges[partitionPoint(this.#ranges, ({ to }) => to !== null && to <= key)];
    return found !== undefined && found.from <= key ? found : null;
  }

  /** Whether Go etcd allows this range, whose end precedes its start. */
  coverInverted(from: string, to: string): boolean {
    this.#tree ??= new PermissionTree(this.#granted);
    return this.#tree.allowsInverted(from, to);
  }
}
