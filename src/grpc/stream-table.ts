/** A map from stream ids to open streams, which allocates nothing as streams open and close. */

/** Enough for the calls that a busy connection has in flight. A power of two. */
const SLOTS = 128;

/**
 * A `Map` with this much turnover keeps replacing its backing store, and each old store points to the next. Once one
 * is in the old generation, finished calls survive every scavenge, and only a full collection frees them. So the
 * latest streams are in a direct-mapped array, and only those that outlive their slot move to a `Map`.
 */
export class StreamTable<Stream extends { readonly id: number }> {
  readonly #slots = new Array<Stream | undefined>(SLOTS).fill(undefined);
  readonly #older = new Map<number, Stream>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(id: number): Stream | undefined {
    const stream = this.#slots[slotOf(id)];
    return stream?.id === id ? stream : this.#older.get(id);
  }

  /** Adds a stream whose id is not in the table. */
  add(stream: Stream): void {
    const evicted = this.#slots[slotOf(stream.id)];
    if (evicted !== undefined) this.#older.set(evicted.id, evicted);
    this.#slots[slotOf(stream.id)] = stream;
    this.#size++;
  }

  delete(id: number): void {
    if (this.#slots[slotOf(id)]?.id === id) this.#slots[slotOf(id)] = undefined;
    else if (!this.#older.delete(id)) return;
    this.#size--;
  }

  clear(): void {
    this.#slots.fill(undefined);
    this.#older.clear();
    this.#size = 0;
  }

  /** Yields the streams by ascending id, except those that are deleted meanwhile. */
  *values(): Generator<Stream> {
    const streams = [...this.#older.values(), ...this.#slots.filter((stream) => stream !== undefined)];
    for (const stream of streams.sort((a, b) => a.id - b.id)) if (this.get(stream.id) === stream) yield stream;
  }
}

/** The ids of one side's streams are two apart. */
function slotOf(id: number): number {
  return (id >>> 1) & (SLOTS - 1);
}
