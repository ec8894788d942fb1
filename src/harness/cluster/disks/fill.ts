/** Fills a file system to the last byte. */

/** The write sizes, largest first. Each is a multiple of the next. */
const PIECES_BYTES = [1024 * 1024, 4096, 1] as const;

/**
 * Writes until not even one more byte fits, and resolves with the bytes written. `write` resolves with the number of
 * bytes that fitted. If space is freed meanwhile, as when a member exits and its preallocated files go, it starts over
 * with large writes.
 */
export async function fillUp(write: (zeros: Uint8Array) => Promise<number>): Promise<number> {
  let bytes = 0;
  for (let size = 0; size < PIECES_BYTES.length;) {
    const zeros = new Uint8Array(PIECES_BYTES[size] as number);
    // Limit the small writes to the size of one larger write. If that many fit, space has been freed meanwhile.
    let left = size === 0 ? Number.POSITIVE_INFINITY : (PIECES_BYTES[size - 1] as number) / zeros.length;
    let written = 0;
    do {
      written = await write(zeros);
      bytes += written;
    } while (written === zeros.length && --left > 0);
    size = written === zeros.length ? 0 : size + 1;
  }
  return bytes;
}
