/** Comparison and ordering helpers for byte strings. */

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a === b || (a.length === b.length && Buffer.compare(a, b) === 0);
}

/** Like `Buffer.compare`, but faster for keys of usual length. Only the sign of the result is meaningful. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const shared = Math.min(a.length, b.length);
  for (let i = 0; i < shared; i++) {
    const difference = (a[i] as number) - (b[i] as number);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/** The immediate successor of `bytes` in lexicographic order: `bytes` followed by a zero byte. */
export function bytesAfter(bytes: Uint8Array): Uint8Array {
  const next = new Uint8Array(bytes.length + 1);
  next.set(bytes);
  return next;
}

/** The range end that covers all keys with this prefix; "\0" (no upper bound) if the prefix is empty or all 0xff. */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  const last = prefix.findLastIndex((byte) => byte !== 0xff);
  if (last === -1) return new Uint8Array(1);
  // Copy with the constructor, because `slice` on a Buffer returns a view.
  const end = new Uint8Array(prefix.subarray(0, last + 1));
  end[last] = (end[last] as number) + 1;
  return end;
}
