/**
 * A priority queue of lease ids by due time: a binary min-heap that tracks each id's position, so times can be updated.
 */
import { assert } from "../../base/assert.ts";

export class ExpiryQueue {
  readonly #ids: bigint[] = [];
  readonly #atMs: number[] = [];
  readonly #positionOf = new Map<bigint, number>();

  get size(): number {
    return this.#ids.length;
  }

  /** Inserts an id, or updates its due time. */
  set(id: bigint, atMs: number): void {
    const position = this.#positionOf.get(id) ?? this.#ids.length;
    const before = this.#atMs[position] ?? Number.POSITIVE_INFINITY;
    this.#put(position, id, atMs);
    if (atMs <= before) this.#siftUp(position);
    else this.#siftDown(position);
  }

  delete(id: bigint): void {
    const position = this.#positionOf.get(id);
    if (position === undefined) return;
    this.#positionOf.delete(id);
    const last = this.#ids.length - 1;
    const lastId = this.#ids.pop() as bigint;
    const lastAtMs = this.#atMs.pop() as number;
    if (position === last) return;
    this.#put(position, lastId, lastAtMs);
    this.#siftUp(position);
    this.#siftDown(this.#positionOf.get(lastId) as number);
  }

  /** Removes and returns up to `limit` ids that are due at `nowMs`, earliest first. */
  take(nowMs: number, limit: number): readonly bigint[] {
    const taken: bigint[] = [];
    while (taken.length < limit && this.#ids.length > 0 && (this.#atMs[0] as number) <= nowMs) {
      const first = this.#ids[0] as bigint;
      taken.push(first);
      this.delete(first);
    }
    return taken;
  }

  #put(position: number, id: bigint, atMs: number): void {
    this.#ids[position] = id;
    this.#atMs[position] = atMs;
    this.#positionOf.set(id, position);
  }

  #siftUp(start: number): void {
    for (let position = start; position > 0; ) {
      const parent = (position - 1) >> 1;
      if ((this.#atMs[parent] as number) <= (this.#atMs[position] as number)) return;
      this.#swap(parent, position);
      position = parent;
    }
  }

  #siftDown(start: number): void {
    for (let position = start; ; ) {
      let least = position;
      for (const child of [2 * position + 1, 2 * position + 2])
        if (child < this.#ids.length && (this.#atMs[child] as number) < (this.#atMs[least] as number)) least = child;
      if (least === position) return;
      this.#swap(least, position);
      position = least;
    }
  }

  #swap(a: number, b: number): void {
    const [id, atMs] = [this.#ids[a], this.#atMs[a]];
    assert(id !== undefined && atMs !== undefined, "both heap positions are occupied", { a, b });
    this.#put(a, this.#ids[b] as bigint, this.#atMs[b] as number);
    this.#put(b, id, atMs);
  }
}
