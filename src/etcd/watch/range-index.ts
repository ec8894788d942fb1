/**
 * Finds the items whose key range contains a key. Single-key ranges are in a hash map. Other ranges form an implicit
 * interval tree over an array sorted by start: the middle of a slice is the root of its subtree, and stores the slice's
 * maximum end. Items with equal ranges share a node. The maximum ends are recomputed on the first search after a
 * change.
 */

import { assert } from "../../base/assert.ts";
import { partitionPoint } from "../../base/partition-point.ts";
import type { KeyRange } from "../mvcc/key.ts";

interface Node<Item> {
  readonly range: KeyRange;
  readonly items: Set<Item>;
}

export class RangeIndex<Item> {
  readonly #single = new Map<string, Set<Item>>();
  readonly #nodes: Node<Item>[] = [];
  /** Per node, the maximum range end in its subtree; null is unbounded. */
  #ends: (string | null)[] = [];
  #endsAreStale = false;

  add(range: KeyRange, item: Item): void {
    if (isSingle(range)) {
      const items = this.#single.get(range.from);
      if (items === undefined) this.#single.set(range.from, new Set([item]));
      else items.add(item);
      return;
    }
    const at = this.#position(range);
    const node = this.#nodes[at];
    if (node !== undefined && compare(node.range, range) === 0) node.items.add(item);
    else {
      this.#nodes.splice(at, 0, { range, items: new Set([item]) });
      this.#endsAreStale = true;
    }
  }

  remove(range: KeyRange, item: Item): void {
    if (isSingle(range)) {
      const items = this.#single.get(range.from);
      assert(items?.delete(item) === true, "a removed item is present");
      if (items.size === 0) this.#single.delete(range.from);
      return;
    }
    const at = this.#position(range);
    const node = this.#nodes[at];
    assert(node !== undefined && compare(node.range, range) === 0, "a removed range is present");
    assert(node.items.delete(item), "a removed item is present");
    if (node.items.size > 0) return;
    this.#nodes.splice(at, 1);
    this.#endsAreStale = true;
  }

  /** Visits each item whose range contains the key, in no particular order. `visit` must not modify the index. */
  each(key: string, visit: (item: Item) => void): void {
    const items = this.#single.get(key);
    if (items !== undefined) for (const item of items) visit(item);
    if (this.#nodes.length === 0) return;
    if (this.#endsAreStale) {
      this.#ends = new Array(this.#nodes.length);
      this.#computeEnds(0, this.#nodes.length);
      this.#endsAreStale = false;
    }
    this.#stab(key, 0, this.#nodes.length, visit);
  }

  #stab(key: string, low: number, high: number, visit: (item: Item) => void): void {
    if (low >= high) return;
    const middle = (low + high) >> 1;
    const end = this.#ends[middle] as string | null;
    if (end !== null && end <= key) return;
    this.#stab(key, low, middle, visit);
    const { range, items } = this.#nodes[middle] as Node<Item>;
    if (range.from > key) return;
    if (range.to === null || key < range.to) for (const item of items) visit(item);
    this.#stab(key, middle + 1, high, visit);
  }

  #computeEnds(low: number, high: number): string | null {
    assert(low < high, "a subtree has a root");
    const middle = (low + high) >> 1;
    let end = (this.#nodes[middle] as Node<Item>).range.to;
    if (low < middle) end = further(end, this.#computeEnds(low, middle));
    if (middle + 1 < high) end = further(end, this.#computeEnds(middle + 1, high));
    this.#ends[middle] = end;
    return end;
  }

  /** Returns the index at which the range is, or would be inserted. */
  #position(range: KeyRange): number {
    return partitionPoint(this.#nodes, (node) => compare(node.range, range) < 0);
  }
}

function isSingle(range: KeyRange): boolean {
  return range.to !== null && range.to.length === range.from.length + 1 && range.to === `${range.from}\0`;
}

function further(a: string | null, b: string | null): string | null {
  if (a === null || b === null) return null;
  return a > b ? a : b;
}

function compare(a: KeyRange, b: KeyRange): number {
  if (a.from !== b.from) return a.from < b.from ? -1 : 1;
  if (a.to === b.to) return 0;
  if (a.to === null) return 1;
  return b.to === null || a.to < b.to ? -1 : 1;
}
