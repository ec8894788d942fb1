/**
 * Keys and key ranges inside the store. A key is a latin-1 string with one character per byte, so JavaScript's string
 * order equals etcd's byte order, and comparing or hashing needs no buffer.
 */

/** The keys in [from, to). A null `to` is unbounded; the range is empty if to <= from. */
export interface KeyRange {
  readonly from: string;
  readonly to: string | null;
}

export function keyName(key: Uint8Array): string {
  return Buffer.prototype.latin1Slice.call(key, 0, key.length);
}

/** Converts a request's key and range_end. An empty end selects only `key`; the end "\0" selects all keys >= `key`. */
export function keyRange(key: Uint8Array, rangeEnd: Uint8Array): KeyRange {
  const from = keyName(key);
  if (rangeEnd.length === 0) return { from, to: `${from}\0` };
  if (rangeEnd.length === 1 && rangeEnd[0] === 0) return { from, to: null };
  return { from, to: keyName(rangeEnd) };
}

export function contains(range: KeyRange, key: string): boolean {
  return range.from <= key && (range.to === null || key < range.to);
}

export function isEmptyRange(range: KeyRange): boolean {
  return range.to !== null && range.to <= range.from;
}
