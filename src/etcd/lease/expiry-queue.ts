/** A priority queue of ids by due time: a binary min-heap that tracks each id's position, so times can be updated. */
import { assert } from "../../base/assert.ts";

export class ExpiryQueue<Id = bigint> {
  readonly #ids: Id[] = [];
  readonly #atMs: number[] = [];
  readonly #positionOf = new Map<Id, number>();
  readonly #precedes: (a: Id, b: Id) => boolean;

  /** `precedes` orders ids with equal times. By default their order depends on the queue's history. */
  constructor(precedes: (a: Id, b: Id) => boolean = () => false) {
    this.#precedes = precedes;
  }

  /** The id that is due first, which stays in the queue. */
  get first(): Id | undefined {
    return this.#ids[0];
  }

  get size(): number {
    return this.#ids.length;
  }

  /** Inserts an id, or updates its due time. */
  set(id: Id, atMs: number): void {
    const position = this.#positionOf.get(id) ?? this.#ids.length;
    const before = this.#atMs[position] ?? Number.POSITIVE_INFINITY;
    this.#put(position, id, atMs);
    if (atMs <= before) this.#siftUp(position);
    else this.#siftDown(position);
  }

  delete(id: Id): void {
    const position = this.#positionOf.get(id);
    if (position === undefined) return;
    this.#positionOf.delete(id);
    const last = this.#ids.length - 1;
    const lastId = this.#ids.pop() as Id;
    const lastAtMs = this.#atMs.pop() as number;
    if (position === last) return;
    this.#put(position, lastId, lastAtMs);
    this.#siftUp(position);
    this.#siftDown(this.#positionOf.get(lastId) as number);
  }

  /** Removes and returns up to `limit` ids that are due at `nowMs`, earliest first. */
  take(nowMs: number, limit: number): readonly Id[] {
    const taken: Id[] = [];
    while (taken.length < limit && this.#ids.length > 0 && (this.#atMs[0] as number) <= nowMs) {
      const first = this.#ids[0] as Id;
      taken.push(first);
      this.delete(first);
    }
    return taken;
  }

  #put(position: number, id: Id, atMs: number): void {
    this.#ids[position] = id;
    this.#atMs[position] = atMs;
    this.#positionOf.set(id, position);
  }

  #isBefore(a: number, b: number): boolean {
    const difference = (this.#atMs[a] as number) - (this.#atMs[b] as number);
    return difference === 0 ? this.#precedes(this.#ids[a] as Id, this.#ids[b] as Id) : difference < 0;
  }

  #siftUp(start: number): void {
    for (let position = start; position > 0;) {
      const parent = (position - 1) >> 1;
      if (!this.#isBefore(position, parent)) return;
      this.#swap(parent, position);
      position = parent;
    }
  }

  #siftDown(start: number): void {
    for (let position = start; ;) {
      let least = position;
      for (const child of [2 * position + 1, 2 * position + 2])
        if (child < this.#ids.length && this.#isBefore(child, least)) least = child;
      if (least === position) return;
      this.#swap(least, position);
      position = least;
    }
  }

  #swap(a: number, b: number): void {
    const [id, atMs] = [this.#ids[a], this.#atMs[a]];
    assert(id !== undefined && atMs !== undefined, "both heap positions are occupied", { a, b });
    this.#put(a, this.#ids[b] as Id, this.#atMs[b] as number);
    this.#put(b, id, atMs);
  }
}
