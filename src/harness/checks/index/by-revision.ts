const NONE = -1;

/**
 * A number from 0 on for each revision. Those of a run follow one another: they take an element each; only what lies far from them, as a
 * store's nonsense does, or what others wrote between, costs more.
 */
export class ByRevision {
  readonly #first: number;
  readonly #near: Int32Array;
  readonly #far = new Map<number, number>();

  /** About `expected` revisions, mostly from `first` on. */
  constructor(first: number, expected: number) {
    this.#first = first;
    this.#near = new Int32Array(2 * expected + 64).fill(NONE);
  }

  /** -1: there is none. */
  get(revision: number): number {
    const at = revision - this.#first;
    if (at >= 0 && at < this.#near.length) return this.#near[at] as number;
    return this.#far.size === 0 ? NONE : (this.#far.get(revision) ?? NONE);
  }

  set(revision: number, number: number): void {
    const at = revision - this.#first;
    if (at >= 0 && at < this.#near.length) this.#near[at] = number;
    else this.#far.set(revision, number);
  }
}
