/** Finds the highest acknowledged revision at a given time, which bounds what later operations may return. */
import type { Operations } from "../../history/operations.ts";
import { type Rows, sortedBy } from "../index/rows.ts";

/** Tracks the highest revision returned to any client, in one forward sweep over time. */
export class Acknowledged {
  readonly #operations: Operations;
  readonly #byEnd: Rows;
  #next = 0;
  #highest = -1;
  #revision = -1;

  /** `rows` must be successful operations. */
  constructor(operations: Operations, rows: Rows) {
    this.#operations = operations;
    this.#byEnd = sortedBy(rows, (row) => operations.endNs.get(row));
  }

  /**
   * The row of the first response with the highest revision strictly before `ns`, or -1. `ns` must not decrease between
   * calls.
   */
  before(ns: number): number {
    const { endNs, revision } = this.#operations;
    for (; this.#next < this.#byEnd.length; this.#next++) {
      const row = this.#byEnd[this.#next] as number;
      if (endNs.get(row) >= ns) break;
      if (revision.get(row) <= this.#revision) continue;
      this.#highest = row;
      this.#revision = revision.get(row);
    }
    return this.#highest;
  }
}
