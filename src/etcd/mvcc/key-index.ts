/** The in-memory index of all keys: a table of versions, a hash index for point lookups, and a B+tree for ranges. */
import { HashIndex, hashOf } from "./hash-index.ts";
import { KeyTable, type KeyVersion, type Slot } from "./key-table.ts";
import { sortSlots } from "./sort-slots.ts";
import { type LookAhead, TreeIndex } from "./tree-index.ts";

export class KeyIndex {
  readonly table: KeyTable = new KeyTable();
  readonly #byKey: HashIndex = new HashIndex((slot, key) => this.table.hasKey(slot, key));
  readonly #inOrder: TreeIndex = new TreeIndex(this.table);
  /** While the index is filled: the slot of the greatest key, and whether each key was the greatest when it arrived. */
  #greatest: Slot | null = null;
  #isAscending = true;

  get size(): number {
    return this.table.size;
  }

  get(key: Uint8Array): Slot | null {
    return this.#byKey.get(key);
  }

  /** Adds a new key with its first change. */
  add(key: Uint8Array, change: KeyVersion): Slot {
    const slot = this.table.add(key, change);
    this.#byKey.add(key, slot);
    this.#inOrder.add(key, slot);
    return slot;
  }

  /**
   * Fills a new index: adds the key with `change` if it is new, and returns its slot in any case. Nothing else may be
   * used until `order` has finished, whose one sort costs far less than a tree insertion per key.
   */
  fill(key: Uint8Array, change: KeyVersion): Slot {
    const hash = hashOf(key);
    // A key above all others is new, which saves the lookup.
    const isGreatest = this.#greatest === null || this.table.compare(this.#greatest, key) < 0;
    const known = isGreatest ? null : this.#byKey.get(key, hash);
    if (known !== null) return known;
    const slot = this.table.add(key, change);
    this.#byKey.queue(hash, slot);
    if (isGreatest) this.#greatest = slot;
    else this.#isAscending = false;
    return slot;
  }

  /** Completes the index after `fill`. Yields between slices of the work. */
  *order(): Generator<void> {
    yield* this.#byKey.flush();
    const slots = new Int32Array(this.size);
    for (let slot = 0; slot < slots.length; slot++) slots[slot] = slot;
    if (!this.#isAscending) yield* sortSlots(slots, this.table);
    yield* this.#inOrder.fill(slots);
  }

  /** Removes a key, which must be present. */
  remove(slot: Slot): void {
    const key = this.table.key(slot);
    this.#byKey.remove(key, slot);
    this.#inOrder.remove(key);
    this.table.remove(slot);
  }

  /**
   * Visits the keys in [from, to) in order until `visit` returns false; a null `to` is unbounded. `visit` must not add
   * or remove keys.
   */
  ascend(from: string, to: string | null, visit: (slot: Slot) => boolean, ahead?: LookAhead): void {
    this.#inOrder.ascend(Buffer.from(from, "latin1"), to === null ? null : Buffer.from(to, "latin1"), visit, ahead);
  }
}
