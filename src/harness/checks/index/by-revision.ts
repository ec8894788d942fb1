/** A compact map from revisions to row numbers. */

const NONE = -1;

/**
 * Maps revisions to non-negative integers. A run's revisions are nearly consecutive and go in a typed array; outliers,
 * from a faulty store or other clients' writes, go in a Map.
 */
export class ByRevision {
  readonly #first: number;
  readonly #dense: Int32Array;
  readonly #sparse = new Map<number, number>();

  /** Sizes the array for about `expected` revisions starting at `first`. */
  constructor(first: number, expected: number) {
    this.#first = first;
    this.#dense = new Int32Array(2 * expected + 64).fill(NONE);
  }

  /** Returns -1 if the revision has no entry. */
  get(revision: number): number {
    const at = revision - this.#first;
    if (at >= 0 && at < this.#dense.length) return this.#dense[at] as number;
    return this.#sparse.size === 0 ? NONE : (this.#sparse.get(revision) ?? NONE);
  }

  set(revision: number, value: number): void {
    const at = revision - this.#first;
    if (at >= 0 && at < this.#dense.length) this.#dense[at] = value;
    else this.#sparse.set(revision, value);
  }
}
