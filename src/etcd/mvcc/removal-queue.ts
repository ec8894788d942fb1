/**
 * The keys that a compaction still has to shorten, ordered by the revision of their oldest change. It is a binary
 * min-heap in arrays of numbers, because a million objects would slow down garbage collection.
 */
import type { KeyVersion, Slot } from "./key-table.ts";

/** Sub revisions are below this number. */
const SUBS = 2 ** 32;

export class RemovalQueue {
  readonly #slots: Slot[] = [];
  /** Revisions, with the sub revision as the fraction. Rounding may reorder close neighbours, which does no harm. */
  readonly #ranks: number[] = [];

  get isEmpty(): boolean {
    return this.#slots.length === 0;
  }

  add(slot: Slot, oldest: KeyVersion): void {
    const rank = oldest.main + oldest.sub / SUBS;
    let at = this.#slots.length;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (this.#rankAt(parent) <= rank) break;
      this.#set(at, this.#slots[parent] as Slot, this.#rankAt(parent));
      at = parent;
    }
    this.#set(at, slot, rank);
  }

  /** Removes and returns the key with the oldest change. The queue must not be empty. */
  take(): Slot {
    const first = this.#slots[0] as Slot;
    const slot = this.#slots.pop() as Slot;
    const rank = this.#ranks.pop() as number;
    const { length } = this.#slots;
    let at = 0;
    for (let child = 1; child < length; child = 2 * at + 1) {
      if (child + 1 < length && this.#rankAt(child + 1) < this.#rankAt(child)) child++;
      if (rank <= this.#rankAt(child)) break;
      this.#set(at, this.#slots[child] as Slot, this.#rankAt(child));
      at = child;
    }
    if (length > 0) this.#set(at, slot, rank);
    return first;
  }

  #rankAt(at: number): number {
    return this.#ranks[at] as number;
  }

  #set(at: number, slot: Slot, rank: number): void {
    this.#slots[at] = slot;
    this.#ranks[at] = rank;
  }
}
