/** Each is a whole number of the next. */
const PIECES_BYTES = [1024 * 1024, 4096, 1] as const;

/**
 * Writes until there is no room for another byte, and resolves with how many were written. `write` writes zeros and resolves with how many
 * found room. Where room comes up meanwhile, as when a member ends and what it had set aside is free again, it starts over with large pieces.
 */
export async function fillUp(write: (zeros: Uint8Array) => Promise<number>): Promise<number> {
  let bytes = 0;
  for (let size = 0; size < PIECES_BYTES.length; ) {
    const zeros = new Uint8Array(PIECES_BYTES[size] as number);
    // More of them than a larger piece holds: there is room for that one again.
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
