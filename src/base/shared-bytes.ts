/**
 * Copies small byte strings into shared slabs. A separate ArrayBuffer for each would cost more than the copy and add
 * garbage collector work. A retained copy keeps at most its own slab alive.
 */
const BLOCK_BYTES = 4096;
const SHARED_MAX_BYTES = 1024;
/** Up to this size a byte loop is faster than creating a view of the source. */
const LOOP_MAX_BYTES = 32;

/** Copies that are dropped at about the same time waste no memory if they have an instance to themselves. */
export class Slabs {
  /** The block's memory is kept beside it, because reading `buffer` is a call into V8's runtime. */
  #memory = new ArrayBuffer(BLOCK_BYTES);
  #block = new Uint8Array(this.#memory);
  #used = 0;

  /** Copies source[start, end). Returns a plain Uint8Array, because slicing a Buffer is slow. */
  copy(source: Uint8Array, start = 0, end: number = source.length): Uint8Array {
    const size = end - start;
    if (size > SHARED_MAX_BYTES) return new Uint8Array(source.buffer, source.byteOffset + start, size).slice();
    if (this.#used + size > BLOCK_BYTES) {
      this.#memory = new ArrayBuffer(BLOCK_BYTES);
      this.#block = new Uint8Array(this.#memory);
      this.#used = 0;
    }
    const block = this.#block;
    const at = this.#used;
    if (size <= LOOP_MAX_BYTES) for (let i = 0; i < size; i++) block[at + i] = source[start + i] as number;
    else if (size === source.length) block.set(source, at);
    else block.set(new Uint8Array(source.buffer, source.byteOffset + start, size), at);
    this.#used = at + size;
    return new Uint8Array(this.#memory, at, size);
  }
}

const SHORT_LIVED = new Slabs();

/** Copies source[start, end), for bytes that are soon dropped. */
export function copyOf(source: Uint8Array, start: number, end: number): Uint8Array {
  return SHORT_LIVED.copy(source, start, end);
}
