/**
 * Gives bytes memory of their own before they are kept. A small view keeps its whole slab alive: 64 KiB of Node's pool
 * (`Buffer.from`, `concat` and `allocUnsafe`), a block of the protobuf encoder, or all of one read from a socket. No
 * limit that counts the view's length would notice.
 */

/** No slab is more than twice as large as this. */
const SLICE_MAX_BYTES = 32 * 1024;
/** Smaller pieces are copied for each queue that holds them. Larger ones are worth sharing between queues. */
export const SHARED_PIECE_MIN_BYTES = 1024;
/** V8 keeps a new array of up to this size inside its object, which costs a fraction of an allocation. */
const INLINE_MAX_BYTES = 64;
/** Up to this size, copying in a loop is faster than calling `set`. */
const COPY_LOOP_MAX_BYTES = 32;

/** Returns `bytes`, or a copy if they are less than half of a slab. */
export function owned(bytes: Uint8Array): Uint8Array {
  if (bytes.length >= SLICE_MAX_BYTES) return bytes;
  const { byteLength, resizable } = bytes.buffer as ArrayBuffer;
  // A resizable buffer is a block of `BlockMemory`, which frees it when it gets the same chunks back.
  return byteLength <= 2 * bytes.length || resizable ? bytes : ownedConcat([bytes]);
}

/** Like `Buffer.concat`, but never part of a slab. */
export function ownedConcat(parts: readonly Uint8Array[]): Uint8Array {
  return concatInto(allocateOwned, parts);
}

function allocateOwned(length: number): Uint8Array {
  return length <= INLINE_MAX_BYTES ? new Uint8Array(length) : Buffer.allocUnsafeSlow(length);
}

/** Concatenates `parts` in the array that `allocate` returns for their total length. */
export function concatInto(allocate: (length: number) => Uint8Array, parts: readonly Uint8Array[]): Uint8Array {
  let length = 0;
  for (const part of parts) length += part.length;
  const whole = allocate(length);
  let at = 0;
  for (const part of parts) {
    if (part.length > COPY_LOOP_MAX_BYTES) whole.set(part, at);
    else for (let i = 0; i < part.length; i++) whole[at + i] = part[i] as number;
    at += part.length;
  }
  return whole;
}

/** The same bytes in pieces that may wait in a queue. Neighbouring small pieces become one. */
export function ownedPieces(pieces: readonly Uint8Array[]): Uint8Array[] {
  const result: Uint8Array[] = [];
  let small: Uint8Array[] = [];
  for (const piece of pieces) {
    if (piece.length < SHARED_PIECE_MIN_BYTES) {
      small.push(piece);
      continue;
    }
    if (small.length > 0) result.push(ownedConcat(small));
    small = [];
    result.push(owned(piece));
  }
  if (small.length > 0) result.push(ownedConcat(small));
  return result;
}
