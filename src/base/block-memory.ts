/**
 * An arena for the chunks of a large response, released block by block as the chunks are sent. The garbage collector
 * would free everything at once, which takes 30 ms for 300 MB and meanwhile holds malloc's lock or delays the next
 * collection.
 */
import { freeBlock, SHARED_BLOCKS } from "./block-pool.ts";
import { SHARED_POOL } from "./buffer-pool.ts";
import { Queue } from "./queue.ts";

/** The first chunks, up to this total, come from the buffer pool, so that a small response does not hold a block. */
const HEAP_BYTES = 768 * 1024;
/** The very first chunk may be larger: a range that is read in one turn has no other, and so needs no copy. */
const FIRST_CHUNK_BYTES = 2 * 1024 * 1024;

/**
 * Frees the blocks of an unreachable arena (after a cancelled response, say), one block per event loop turn. They are
 * not reused, because a view of an unreleased chunk may still exist.
 */
const abandoned = new FinalizationRegistry<ArrayBuffer[]>(freeAll);

/** Keep a reference to the arena while its chunks are in use: they are freed once it is garbage collected. */
export class BlockMemory {
  #fromHeap = 0;
  /** Once true, no more chunks come from the heap. */
  #usesBlocks = false;
  /** The chunks that are not yet released, oldest first. */
  readonly #chunks = new Queue<Uint8Array>();
  /** The blocks of those chunks, oldest first. */
  readonly #blocks: ArrayBuffer[] = [];
  /** The bytes that are taken from the last block. */
  #used = 0;

  /** Allocates a chunk with arbitrary contents, which stays valid until it is passed to `done`. */
  take(bytes: number): Uint8Array {
    if (this.#fitsHeap(bytes)) {
      const chunk = SHARED_POOL.take(bytes);
      this.adopt(chunk);
      return chunk;
    }
    if (!this.#usesBlocks) abandoned.register(this, this.#blocks);
    this.#usesBlocks = true;
    let block = this.#blocks.at(-1);
    if (block === undefined || this.#used + bytes > block.byteLength) {
      block = SHARED_BLOCKS.take(bytes);
      this.#blocks.push(block);
      this.#used = 0;
    }
    const chunk = new Uint8Array(block, this.#used, bytes);
    this.#used += bytes;
    this.#chunks.push(chunk);
    return chunk;
  }

  /** Makes part of a buffer from `SHARED_POOL` the next chunk. Returns false if the chunk must come from `take`. */
  adopt(chunk: Uint8Array): boolean {
    if (!this.#fitsHeap(chunk.length)) return false;
    this.#fromHeap += chunk.length;
    this.#chunks.push(chunk);
    return true;
  }

  #fitsHeap(bytes: number): boolean {
    return !this.#usesBlocks && this.#fromHeap + bytes <= (this.#fromHeap === 0 ? FIRST_CHUNK_BYTES : HEAP_BYTES);
  }

  /** Releases the oldest chunk, which another response may then overwrite. Any other buffer is ignored. */
  done(chunk: Uint8Array): void {
    if (chunk !== this.#chunks.first) return;
    this.#chunks.shift();
    if (chunk.buffer !== this.#blocks[0]) SHARED_POOL.give(chunk);
    else if (chunk.buffer !== this.#chunks.first?.buffer) SHARED_BLOCKS.give(this.#blocks.shift() as ArrayBuffer);
  }
}

function freeAll(blocks: ArrayBuffer[]): void {
  const block = blocks.shift();
  if (block !== undefined) freeBlock(block);
  if (blocks.length > 0) setImmediate(freeAll, blocks);
}
