/** The in-memory index of all keys: a table of versions, a hash index for point lookups, and a B+tree for ranges. */
import { HashIndex } from "./hash-index.ts";
import { KeyTable, type KeyVersion, type Slot } from "./key-table.ts";
import { TreeIndex } from "./tree-index.ts";

export class KeyIndex {
  readonly table: KeyTable = new KeyTable();
  readonly #byKey: HashIndex = new HashIndex((slot, key) => this.table.hasKey(slot, key));
  readonly #inOrder: TreeIndex = new TreeIndex(this.table);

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
