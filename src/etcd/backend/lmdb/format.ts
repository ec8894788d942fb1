/** The layout of an LMDB file on a 64-bit little-endian machine. */

/** A file starts with two meta pages. The one with the higher transaction id is current. */
export const META_PAGES = 2;
/** Offsets in a meta page. */
export const META = {
  bytes: 168,
  magic: 24,
  version: 28,
  pageBytes: 48,
  free: 48,
  main: 96,
  lastPage: 144,
  transaction: 152,
} as const;
export const MAGIC = 0xbeefc0de;
/** Offsets in a meta page's description of a tree. */
export const TREE = { flags: 4, depth: 6, entries: 32, root: 40 } as const;
/**
 * Offsets in a page header, which starts with the page number. `lower`, `upper` and node offsets are relative to the
 * end of the header.
 */
export const PAGE = { bytes: 24, transaction: 8, flags: 18, lower: 20, upper: 22, overflowPages: 20 } as const;
export const KIND = { branch: 1, leaf: 2, overflow: 4, meta: 8 } as const;
/**
 * A node's header holds a page number (branch) or the size of the value (leaf). The key follows, and in a leaf the
 * value.
 */
export const NODE = { bytes: 8, flags: 4, keyBytes: 6, isLarge: 1 } as const;
/** Layout of the reference that a leaf stores for a large value: its first overflow page and the page count. */
export const OVERFLOW = { bytes: 24, pages: 16 } as const;
export const DEPTH_MAX = 32;
/** The root of an empty tree: all one bits, which rounds to 2^64. */
export const EMPTY_ROOT: number = 2 ** 64;

/** The offset after a node's key, where a leaf's value starts. */
export function keyEnd(page: Uint8Array, node: number): number {
  return node + NODE.bytes + uint16(page, node + NODE.keyBytes);
}

/** The page that a branch's node refers to. */
export function childOf(page: Uint8Array, node: number): number {
  return uint32(page, node) + uint16(page, node + NODE.flags) * 2 ** 32;
}

/** Reads little-endian, as do `uint32` and `uint64`. Bytes past the end read as 0. */
export function uint16(bytes: Uint8Array, at: number): number {
  return (bytes[at] as number) | ((bytes[at + 1] as number) << 8);
}

export function uint32(bytes: Uint8Array, at: number): number {
  return uint16(bytes, at) + uint16(bytes, at + 2) * 2 ** 16;
}

export function uint64(bytes: Uint8Array, at: number): number {
  return uint32(bytes, at) + uint32(bytes, at + 4) * 2 ** 32;
}
