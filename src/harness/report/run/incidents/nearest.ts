/** Selects the items of a stream that are nearest to something, in bounded memory. */

interface Near<Item> {
  readonly distance: number;
  readonly item: Item;
}

export class Nearest<Item> {
  readonly #max: number;
  #kept: Near<Item>[] = [];
  #reach: number;

  /** Keeps at most `max` items whose distance is below `reach`. */
  constructor(max: number, reach: number) {
    this.#max = max;
    this.#reach = reach;
  }

  add(distance: number, item: Item): void {
    if (distance >= this.#reach) return;
    this.#kept.push({ distance, item });
    if (this.#kept.length >= 2 * this.#max) this.#prune();
  }

  /** The nearest `max` items, nearest first. Every item whose distance is below `reach` is among them. */
  take(max: number = this.#max): { readonly items: readonly Item[]; readonly reach: number } {
    this.#prune();
    const reach = this.#kept[max]?.distance ?? this.#reach;
    return { items: this.#kept.slice(0, max).map(({ item }) => item), reach };
  }

  /** The same selection, with each item converted. */
  map<Other>(convert: (item: Item) => Other): Nearest<Other> {
    this.#prune();
    const mapped = new Nearest<Other>(this.#max, this.#reach);
    mapped.#kept = this.#kept.map(({ distance, item }) => ({ distance, item: convert(item) }));
    return mapped;
  }

  #prune(): void {
    this.#kept.sort((a, b) => a.distance - b.distance);
    this.#reach = this.#kept[this.#max]?.distance ?? this.#reach;
    this.#kept = this.#kept.slice(0, this.#max);
  }
}
