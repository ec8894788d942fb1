/** The in-memory index of all keys: a table of versions, a hash index for point lookups, and a B+tree for ranges. */
import { HashIndex } from "./hash-index.ts";
import { KeyTable, type KeyVersion, type Slot } from "./key-table.ts";
import { sortSlots } from "./sort-slots.ts";
import { TreeIndex } from "./tree-index.ts";

export class KeyIndex {
  readonly table: KeyTable = new KeyTable();
  readonly #byKey: HashIndex = new HashIndex((slot, key) => this.table.hasKey(slot, key));
  readonly #inOrder: TreeIndex = new TreeIndex(this.table);
  /** Whether the keys of `addUnordered` have arrived in key order nevertheless. */
  #isAscending = true;

  get size(): number {
    return this.table.size;
  }

  /** `hash` is the key's `hashOf`, if the caller has it. */
  get(key: Uint8Array, hash?: number): Slot | null {
    return this.#byKey.get(key, hash);
  }

  /** Adds a new key with its first change. */
  add(key: Uint8Array, change: KeyVersion): Slot {
    const slot = this.table.add(key, change);
    this.#byKey.add(key, slot);
    this.#inOrder.add(key, slot);
    return slot;
  }

  /**
   * Like `add`, for filling a new index: one sort costs far less than a tree insertion per key. Only `get` may be used
   * until `order` has finished.
   */
  addUnordered(key: Uint8Array, hash: number, change: KeyVersion): Slot {
    const slot = this.table.add(key, change);
    this.#byKey.add(key, slot, hash);
    this.#isAscending &&= slot === 0 || this.table.compare((slot - 1) as Slot, key) < 0;
    return slot;
  }

  /** Builds the tree from the keys of `addUnordered`. Yields between slices of the work. */
  *order(): Generator<void> {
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
  ascend(from: string, to: string | null, visit: (slot: Slot) => boolean): void {
    this.#inOrder.ascend(Buffer.from(from, "latin1"), to === null ? null : Buffer.from(to, "latin1"), visit);
  }
}
