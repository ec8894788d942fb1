/** A compact, growable column of integers, for histories with millions of rows. */

const CHUNK_BITS = 12;
const CHUNK_ROWS: number = 1 << CHUNK_BITS;
const CHUNK_MASK: number = CHUNK_ROWS - 1;
/** Shifts take a row modulo 2^32, which the events of a week can pass, so the numbers of chunks wrap around too. */
const CHUNK_NUMBER_MASK: number = -1 >>> CHUNK_BITS;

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
  #firstChunk = 0;

  /** A sparse column returns 0 for rows that were not set, and takes no memory until one is. */
  constructor({ sparse = false }: { readonly sparse?: boolean } = {}) {
    this.#isSparse = sparse;
  }

  get(row: number): number {
    const at = this.#chunkOf(row);
    const chunk = this.#chunks[at];
    return chunk === undefined ? 0 : (this.#bases[at] as number) + (chunk[row & CHUNK_MASK] as number);
  }

  set(row: number, value: number): void {
    const at = this.#chunkOf(row);
    const chunk = at < this.#chunks.length ? this.#chunks[at] : undefined;
    const offset = chunk === undefined ? 0 : value - (this.#bases[at] as number);
    if (chunk !== undefined && Math.abs(offset) <= (this.#limits[at] as number)) chunk[row & CHUNK_MASK] = offset;
    else this.#setInNewChunk(at, row, value);
  }

  /** Separate from `set`, so that V8 inlines that. */
  #setInNewChunk(at: number, row: number, value: number): void {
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

  /** Frees the rows before `row`, which must not be used again. The other rows keep their numbers. */
  release(row: number): void {
    const count = this.#chunkOf(row);
    for (const list of [this.#chunks, this.#bases, this.#limits]) list.splice(0, count);
    this.#firstChunk = row >>> CHUNK_BITS;
  }

  #chunkOf(row: number): number {
    return ((row >>> CHUNK_BITS) - this.#firstChunk) & CHUNK_NUMBER_MASK;
  }

  #widen(at: number, value: number): void {
    const base = this.#bases[at] as number;
    const [limit, Wider] = LIMITS.find(([max]) => Math.abs(value - base) <= max) as (typeof LIMITS)[number];
    const wider = new Wider(CHUNK_ROWS);
    wider.set(this.#chunks[at] as Chunk);
    this.#limits[at] = limit;
    this.#chunks[at] = wider;
    if (limit !== Number.POSITIVE_INFINITY) return;
    // The difference of two safe integers may be unsafe, so the widest chunks store absolute values.
    for (let row = 0; row < CHUNK_ROWS; row++) wider[row] = (wider[row] as number) + base;
    this.#bases[at] = 0;
  }
}

/** The columns of one table, which are released together. */
export class Columns {
  readonly #all: IntColumn[] = [];

  add(options?: { readonly sparse?: boolean }): IntColumn {
    const column = new IntColumn(options);
    this.#all.push(column);
    return column;
  }

  /** @internal */
  copyRow(from: number, to: number): void {
    for (const column of this.#all) column.set(to, column.get(from));
  }

  release(row: number): void {
    for (const column of this.#all) column.release(row);
  }
}
