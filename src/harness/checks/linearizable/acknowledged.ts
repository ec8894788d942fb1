import type { Operations } from "../../history/operations.ts";
import { type Rows, sortedBy } from "../index/rows.ts";

/** The highest revision anybody had been answered with at a moment, while time is swept forward once. */
export class Acknowledged {
  readonly #operations: Operations;
  readonly #byEnd: Rows;
  #next = 0;
  #highest = -1;
  #revision = -1;

  /** `rows`: of answered operations. */
  constructor(operations: Operations, rows: Rows) {
    this.#operations = operations;
    this.#byEnd = sortedBy(rows, (row) => operations.endNs.get(row));
  }

  /** The row of the first answer with the highest revision among those that came strictly before `ns`; -1: none. Calls go forward in time. */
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
