/** A set of revisions that may have false positives: a Bloom filter with one hash function. */

/** With as many revisions as expected, about one in ten others is a false positive. */
const BITS_PER_REVISION = 8;
/** The filter takes from 32 bytes to 2 MiB. */
const INDEX_MIN_BITS = 8;
const INDEX_MAX_BITS = 24;
/** Odd multipliers that spread consecutive numbers over the high bits. */
const MAIN_FACTOR = 0x9e3779b1;
const SUB_FACTOR = 0x85ebca6b;

export class RevisionFilter {
  readonly #bits: Uint8Array;
  readonly #shift: number;

  constructor(expectedRevisions: number) {
    const wanted = Math.ceil(Math.log2(expectedRevisions * BITS_PER_REVISION));
    const indexBits = Math.min(Math.max(wanted, INDEX_MIN_BITS), INDEX_MAX_BITS);
    this.#bits = new Uint8Array(2 ** indexBits / 8);
    this.#shift = 32 - indexBits;
  }

  add(main: number, sub: number): void {
    const bit = this.#bitOf(main, sub);
    this.#bits[bit >> 3] = (this.#bits[bit >> 3] as number) | (1 << (bit & 7));
  }

  /** Adds every possible revision. */
  addAll(): void {
    this.#bits.fill(0xff);
  }

  /** True for every revision that was added. */
  mayHave(main: number, sub: number): boolean {
    const bit = this.#bitOf(main, sub);
    return ((this.#bits[bit >> 3] as number) & (1 << (bit & 7))) !== 0;
  }

  #bitOf(main: number, sub: number): number {
    return (Math.imul(main, MAIN_FACTOR) + Math.imul(sub, SUB_FACTOR)) >>> this.#shift;
  }
}
