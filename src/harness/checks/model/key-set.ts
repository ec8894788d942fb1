/** A few of a store's keys, in which a range can be looked up without visiting all of its keys. */
import { partitionPoint } from "../../../base/partition-point.ts";
import type { KeyRange } from "../../model/calls.ts";
import { inRange, type Key, precedes } from "./store.ts";

export class KeySet {
  readonly #sorted: readonly Key[];

  /** `keys` must be distinct. */
  constructor(keys: Iterable<Key>) {
    this.#sorted = [...keys].sort((a, b) => (precedes(a.name, b.name) ? -1 : 1));
  }

  /** Whether `range` has one of the keys for which `holds` is true. */
  someIn(range: KeyRange, holds: (key: Key) => boolean = () => true): boolean {
    for (let at = partitionPoint(this.#sorted, ({ name }) => precedes(name, range.key)); ; at++) {
      const key = this.#sorted[at];
      if (key === undefined || !inRange(key.name, range)) return false;
      if (holds(key)) return true;
    }
  }
}
