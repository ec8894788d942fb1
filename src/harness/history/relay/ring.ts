/** A queue of fixed-size entries in shared memory, from one worker thread to the main thread. */

/** The numbers in an entry: its type, and up to seven arguments. */
export const ENTRY_WORDS = 8;
/** 8 MiB, or over 40,000 operations. A worker stalls only if the main thread does not read for that long. */
const ENTRIES = 1 << 17;
const ENTRY_BYTES: number = ENTRY_WORDS * Float64Array.BYTES_PER_ELEMENT;
/** The two counters of entries, in separate cache lines. They wrap around at 32 bits. */
const [PUBLISHED, RELEASED] = [0, 16];
const HEADER_BYTES = 128;

/** The memory of a new ring. `entries` must be a power of two. */
export function newRingMemory(entries: number = ENTRIES): SharedArrayBuffer {
  return new SharedArrayBuffer(HEADER_BYTES + entries * ENTRY_BYTES);
}

/**
 * One thread's end of a ring. Unlike a message, a published entry costs no system call, and outlives a writer that
 * crashes. Entries are addressed by the index of their first word.
 */
export class Ring {
  readonly words: Float64Array;
  /** The same memory as `words`. */
  readonly bigWords: BigUint64Array;
  readonly characters: Uint16Array;
  readonly #counters: Int32Array;
  readonly #entries: number;
  /** The number of entries that this end has written or read, and the number at which it must wait for the other. */
  #position = 0;
  #limit = 0;

  constructor(memory: SharedArrayBuffer) {
    this.words = new Float64Array(memory, HEADER_BYTES);
    this.bigWords = new BigUint64Array(memory, HEADER_BYTES);
    this.characters = new Uint16Array(memory, HEADER_BYTES);
    this.#counters = new Int32Array(memory, 0, HEADER_BYTES / Int32Array.BYTES_PER_ELEMENT);
    this.#entries = this.words.length / ENTRY_WORDS;
  }

  /** Writer: returns the next entry to fill. Blocks the thread while the ring is full. */
  append(): number {
    while (this.#position === this.#limit) {
      const released = Atomics.load(this.#counters, RELEASED);
      this.#limit = (released + this.#entries) | 0;
      if (this.#position === this.#limit) Atomics.wait(this.#counters, RELEASED, released);
    }
    const at = this.#current();
    this.advance();
    return at;
  }

  /** Writer: makes all appended entries visible at once. */
  publish(): void {
    Atomics.store(this.#counters, PUBLISHED, this.#position);
  }

  /** Reader: makes the entries that are published by now available to `peek`. */
  refresh(): void {
    this.#limit = Atomics.load(this.#counters, PUBLISHED);
  }

  /** Reader: returns the next entry, or -1 if there is none. */
  peek(): number {
    return this.#position === this.#limit ? -1 : this.#current();
  }

  advance(): void {
    this.#position = (this.#position + 1) | 0;
  }

  /** Reader: lets the writer reuse the entries that were read. */
  release(): void {
    Atomics.store(this.#counters, RELEASED, this.#position);
    Atomics.notify(this.#counters, RELEASED);
  }

  #current(): number {
    return (this.#position & (this.#entries - 1)) * ENTRY_WORDS;
  }
}
