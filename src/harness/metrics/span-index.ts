/** Finds among many time ranges those near a few others, without reading the rest. */
import { partitionPoint } from "../../base/partition-point.ts";
import type { Span } from "./intervals.ts";

export class SpanIndex<Item extends Span> {
  readonly #items: readonly Item[];
  /** For each item, the latest end of it and of those before it. */
  readonly #reachesNs: readonly number[];

  /** `items` must be sorted by their starts, and may overlap. */
  constructor(items: readonly Item[]) {
    let reachNs = -Infinity;
    this.#items = items;
    this.#reachesNs = items.map(({ endNs }) => {
      reachNs = Math.max(reachNs, endNs);
      return reachNs;
    });
  }

  /** In their order, all items that overlap one of the sorted `spans`, and any that lie within an earlier such item. */
  *near(spans: readonly Span[]): Generator<Item> {
    let index = 0;
    for (const { startNs, endNs } of spans) {
      const first = partitionPoint(this.#reachesNs, (reachNs) => reachNs <= startNs);
      const end = partitionPoint(this.#items, (item) => item.startNs < endNs);
      for (index = Math.max(index, first); index < end; index++) yield this.#items[index] as Item;
    }
  }
}
