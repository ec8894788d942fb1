/** A compact, growable column of integers, for histories with millions of rows. */

const CHUNK_BITS = 12;
const CHUNK_ROWS: number = 1 << CHUNK_BITS;
const CHUNK_MASK: number = CHUNK_ROWS - 1;

type Chunk = Int16Array | Int32Array | Float64Array;

/** The chunk types, each with the largest offset from the base that it can hold. */
const LIMITS = [
  [0x7fff, Int16Array],
  [0x7fffffff, Int32Array],
  [Number.POSITIVE_INFINITY, Float64Array],
] as const;

/**
 * A column of safe integers whose rows are set roughly in order. Neighbouring values tend to be close, so each chunk
 * stores offsets from its first value in the narrowest type that fits (frame-of-reference encoding). Only rows that
 * were set may be read, unless the column is sparse.
 */
export class IntColumn {
  readonly #chunks: (Chunk | undefined)[] = [];
  readonly #bases: number[] = [];
  readonly #limits: number[] = [];
  readonly #isSparse: boolean;

  /** A sparse column returns 0 for rows that were not set, and takes no memory until one is. */
  constructor({ sparse = false }: { readonly sparse?: boolean } = {}) {
    this.#isSparse = sparse;
  }

  get(row: number): number {
    const at = row >>> CHUNK_BITS;
    const chunk = this.#chunks[at];
    return chunk === undefined ? 0 : (this.#bases[at] as number) + (chunk[row & CHUNK_MASK] as number);
  }

  set(row: number, value: number): void {
    const at = row >>> CHUNK_BITS;
    while (this.#chunks.length <= at) {
      this.#chunks.push(undefined);
      this.#bases.push(0);
      this.#limits.push(0);
    }
    if (this.#chunks[at] === undefined) {
      this.#chunks[at] = new Int16Array(CHUNK_ROWS);
      this.#limits[at] = LIMITS[0][0];
      this.#bases[at] = this.#isSparse ? 0 : value;
    }
    if (Math.abs(value - (this.#bases[at] as number)) > (this.#limits[at] as number)) this.#widen(at, value);
    (this.#chunks[at] as Chunk)[row & CHUNK_MASK] = value - (this.#bases[at] as number);
  }

  #widen(at: number, value: number): void {
    const base = this.#bases[at] as number;
    const [limit, Wider] = LIMITS.find(([max]) => Math.abs(value - base) <= max) as (typeof LIMITS)[number];
    const wider = Wider.from(this.#chunks[at] as Chunk);
    this.#limits[at] = limit;
    this.#chunks[at] = wider;
    if (limit !== Number.POSITIVE_INFINITY) return;
    // The difference of two safe integers may be unsafe, so the widest chunks store absolute values.
    for (let row = 0; row < CHUNK_ROWS; row++) wider[row] = (wider[row] as number) + base;
    this.#bases[at] = 0;
  }
}
