/**
 * An arena for the chunks of a large response, freed block by block as the chunks are sent. The garbage collector would
 * free everything at once, which takes 30 ms for 300 MB and meanwhile holds malloc's lock or delays the next
 * collection.
 */
import { SHARED_POOL } from "./buffer-pool.ts";

const BLOCK_BYTES = 4 * 1024 * 1024;
/** The first chunks, up to this total, come from the buffer pool, and return to it once they are released. */
const HEAP_BYTES = 2 * 1024 * 1024;

/** Frees the blocks of an unreachable arena (after a cancelled response, say), one block per event loop turn. */
const abandoned = new FinalizationRegistry<ArrayBuffer[]>(freeAll);

/** Keep a reference to the arena while its chunks are in use: they are freed once it is garbage collected. */
export class BlockMemory {
  #fromHeap = 0;
  /** The chunks from the pool that are not yet released, oldest first. */
  readonly #pooled: Uint8Array[] = [];
  /**
   * The block being filled; null while chunks still come from the heap. Once set, no more chunks come from the heap.
   */
  #block: ArrayBuffer | null = null;
  #used = 0;
  /** Blocks not yet freed, oldest first. */
  readonly #blocks: ArrayBuffer[] = [];
  /** The block of the most recently released chunk, freed when a chunk outside it is released. */
  #draining: ArrayBuffer | null = null;

  /** Allocates a chunk that stays valid until it is passed to `done`. */
  take(bytes: number): Uint8Array {
    if (this.#fitsHeap(bytes)) {
      const chunk = SHARED_POOL.take(bytes);
      this.adopt(chunk);
      return chunk;
    }
    if (this.#block === null || this.#used + bytes > this.#block.byteLength) {
      const size = Math.max(BLOCK_BYTES, bytes);
      if (this.#block === null) abandoned.register(this, this.#blocks);
      this.#block = new ArrayBuffer(size, { maxByteLength: size });
      this.#blocks.push(this.#block);
      this.#used = 0;
    }
    this.#used += bytes;
    return new Uint8Array(this.#block, this.#used - bytes, bytes);
  }

  /** Makes part of a buffer from `SHARED_POOL` the next chunk. Returns false if the chunk must come from `take`. */
  adopt(chunk: Uint8Array): boolean {
    if (!this.#fitsHeap(chunk.length)) return false;
    this.#fromHeap += chunk.length;
    this.#pooled.push(chunk);
    return true;
  }

  #fitsHeap(bytes: number): boolean {
    return this.#block === null && this.#fromHeap + bytes <= HEAP_BYTES;
  }

  /** Releases a chunk and all earlier ones. Passing a buffer that is not from this arena frees the last block. */
  done(chunk: Uint8Array): void {
    if (chunk === this.#pooled[0]) SHARED_POOL.give(this.#pooled.shift() as Uint8Array);
    const { buffer } = chunk;
    if (buffer === this.#draining) return;
    if (this.#draining !== null) freeOldest(this.#blocks);
    this.#draining = buffer instanceof ArrayBuffer && buffer.resizable ? buffer : null;
  }
}

/** Frees the oldest block. */
function freeOldest(blocks: ArrayBuffer[]): void {
  // Resizing to 0 returns the pages at once. A stale view becomes empty and cannot expose other data.
  blocks.shift()?.resize(0);
}

function freeAll(blocks: ArrayBuffer[]): void {
  freeOldest(blocks);
  if (blocks.length > 0) setImmediate(freeAll, blocks);
}
