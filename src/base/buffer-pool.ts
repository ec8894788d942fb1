/**
 * Reuses the buffers of large responses. The kernel maps and clears each page of a new buffer on its first use, which
 * costs many times more than filling it. A buffer that is never given back is garbage collected as usual.
 */

/** Smaller buffers come from malloc's free lists, and are as cheap as pooled ones. */
const POOLED_MIN_BYTES = 32 * 1024;

export class BufferPool {
  readonly #maxBytes: number;
  /** Free buffers by their size, which is a power of two. */
  readonly #free = new Map<number, ArrayBufferLike[]>();
  #freeBytes = 0;

  /** `maxBytes` limits the total size of the free buffers. */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Returns `bytes` bytes with arbitrary contents. */
  take(bytes: number): Uint8Array {
    if (bytes < POOLED_MIN_BYTES) return Buffer.allocUnsafeSlow(bytes);
    const size = capacityFor(bytes);
    const free = this.#free.get(size)?.pop();
    if (free !== undefined) this.#freeBytes -= size;
    return new Uint8Array(free ?? Buffer.allocUnsafeSlow(size).buffer, 0, bytes);
  }

  /** Takes back a result of `take`, once. No view of it may be used afterwards. */
  give({ buffer }: Uint8Array): void {
    const size = buffer.byteLength;
    if (size < POOLED_MIN_BYTES || size > this.#maxBytes) return;
    // Start over when the pool is full. Otherwise sizes that are no longer needed could occupy it for ever.
    if (this.#freeBytes + size > this.#maxBytes) this.clear();
    this.#freeBytes += size;
    const free = this.#free.get(size);
    if (free === undefined) this.#free.set(size, [buffer]);
    else free.push(buffer);
  }

  /** Leaves the free buffers to the garbage collector. */
  clear(): void {
    this.#free.clear();
    this.#freeBytes = 0;
  }
}

/** The size of the pooled buffer that holds `bytes`, up to 4 GiB. */
export function capacityFor(bytes: number): number {
  return 2 ** (32 - Math.clz32(Math.max(bytes, POOLED_MIN_BYTES) - 1));
}

export const SHARED_POOL: BufferPool = new BufferPool(16 * 1024 * 1024);
