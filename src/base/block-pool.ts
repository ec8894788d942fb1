/**
 * Reuses the blocks of `BlockMemory`. Mapping, clearing and unmapping a block costs more than the rest of a list
 * together. Blocks are resizable buffers, because only those can be freed without a garbage collection, which an idle
 * process may never run.
 */

/** Holds four slices of a large range, each of which is a little over 256 KiB. */
export const BLOCK_BYTES: number = 1280 * 1024;
/** A block can grow to this size for a slice with a very large value. Larger blocks are not reused. */
const REUSED_MAX_BYTES = 4 * 1024 * 1024;
/** A spare block is freed once no response has needed it for this long. */
export const SPARE_MS = 30_000;

/** The part of `Clock` that a pool uses. */
interface Timers {
  monotonicMs(): number;
  after(delayMs: number, action: () => void): { cancel(): void };
}

/** Keeps spare blocks only between `open` and `close`. */
export class BlockPool {
  /** Oldest first. The newest is reused first, so that a surplus expires even while responses continue. */
  readonly #spares: { readonly block: ArrayBuffer; readonly expiryMs: number }[] = [];
  #spareBytes = 0;
  #maxBytes = 0;
  #clock: Timers | null = null;
  /** Runs while there are spare blocks. */
  #timer: { cancel(): void } | null = null;

  /** `maxBytes` limits the total size of the spare blocks. */
  open(maxBytes: number, clock: Timers): void {
    this.close();
    this.#maxBytes = maxBytes;
    this.#clock = clock;
  }

  /** Frees the spare blocks. Those in use stay valid. */
  close(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#clock = null;
    while (this.#spares.length > 0) this.#freeOldest();
  }

  /** Returns a block of at least `bytes`, with arbitrary contents. */
  take(bytes: number): ArrayBuffer {
    const size = Math.max(BLOCK_BYTES, bytes);
    const block = size <= REUSED_MAX_BYTES ? this.#spares.pop()?.block : undefined;
    if (block === undefined) return new ArrayBuffer(size, { maxByteLength: Math.max(size, REUSED_MAX_BYTES) });
    this.#spareBytes -= block.byteLength;
    if (block.byteLength !== size) block.resize(size);
    return block;
  }

  /** Takes back a result of `take`, once. No view of it may be used afterwards. */
  give(block: ArrayBuffer): void {
    const clock = this.#clock;
    if (clock === null || block.byteLength > Math.min(REUSED_MAX_BYTES, this.#maxBytes - this.#spareBytes)) {
      freeBlock(block);
      return;
    }
    this.#spares.push({ block, expiryMs: clock.monotonicMs() + SPARE_MS });
    this.#spareBytes += block.byteLength;
    this.#scheduleExpiry(clock);
  }

  /** Each timer frees one block, so that requests are served in between. */
  #scheduleExpiry(clock: Timers): void {
    const [oldest] = this.#spares;
    if (oldest === undefined) return;
    this.#timer ??= clock.after(Math.max(1, oldest.expiryMs - clock.monotonicMs()), () => {
      this.#timer = null;
      if (this.#spares[0] === oldest) this.#freeOldest();
      this.#scheduleExpiry(clock);
    });
  }

  #freeOldest(): void {
    const oldest = this.#spares.shift();
    if (oldest === undefined) return;
    this.#spareBytes -= oldest.block.byteLength;
    freeBlock(oldest.block);
  }
}

/** Returns a block's pages to the kernel at once. Its views become empty. */
export function freeBlock(block: ArrayBuffer): void {
  block.resize(0);
}

export const SHARED_BLOCKS: BlockPool = new BlockPool();
