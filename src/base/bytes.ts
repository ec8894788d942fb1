/** Comparison and ordering helpers for byte strings. */

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a === b || (a.length === b.length && Buffer.compare(a, b) === 0);
}

/** The immediate successor of `bytes` in lexicographic order: `bytes` followed by a zero byte. */
export function bytesAfter(bytes: Uint8Array): Uint8Array {
  const next = new Uint8Array(bytes.length + 1);
  next.set(bytes);
  return next;
}
