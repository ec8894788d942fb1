/**
 * The page format of bbolt, which etcd uses for its backend and snapshots (go.etcd.io/bbolt, internal/common). Numbers
 * are little-endian. A page header holds the page id, flags, element count and overflow count; the element headers
 * follow, then their data.
 */
export const PAGE_HEADER_BYTES = 16;
/** Size of an element header, in both branch and leaf pages. */
export const ELEMENT_BYTES = 16;
/** Size of a bucket header: the root page id and a sequence number. */
export const BUCKET_BYTES = 16;

export const PAGE_KIND = { branch: 1, leaf: 2, meta: 4 } as const;
/** Leaf element flag: the value is a nested bucket. */
export const IS_BUCKET = 1;

const MAGIC = 0xed0cdaed;
const VERSION = 2;
const META_BYTES = 64;
const CHECKED_BYTES = 56;
/**
 * The freelist page id that means "not stored": bbolt then rebuilds the freelist when it opens the file for writing.
 */
const NO_FREE_LIST = 0xffffffffffffffffn;

export interface Meta {
  readonly pageBytes: number;
  /** The root page of the tree of buckets. */
  readonly root: number;
  /** Number of pages in the file, including the meta pages. */
  readonly pages: number;
  /** The transaction id. Of the two meta pages, the one with the higher id is current. */
  readonly transaction: bigint;
}

/** Encodes the body of a meta page, which follows the page header. */
export function encodeMeta({ pageBytes, root, pages, transaction }: Meta): Uint8Array {
  const meta = Buffer.alloc(META_BYTES);
  meta.writeUInt32LE(MAGIC, 0);
  meta.writeUInt32LE(VERSION, 4);
  meta.writeUInt32LE(pageBytes, 8);
  meta.writeBigUInt64LE(BigInt(root), 16);
  meta.writeBigUInt64LE(NO_FREE_LIST, 32);
  meta.writeBigUInt64LE(BigInt(pages), 40);
  meta.writeBigUInt64LE(transaction, 48);
  meta.writeBigUInt64LE(fnv64(meta.subarray(0, CHECKED_BYTES)), CHECKED_BYTES);
  return meta;
}

/** Decodes the body of a meta page. Returns null if it is incomplete or invalid. */
export function decodeMeta(bytes: Uint8Array): Meta | null {
  if (bytes.length < META_BYTES) return null;
  const meta = Buffer.from(bytes.buffer, bytes.byteOffset, META_BYTES);
  if (meta.readUInt32LE(0) !== MAGIC || meta.readUInt32LE(4) !== VERSION) return null;
  if (meta.readBigUInt64LE(CHECKED_BYTES) !== fnv64(meta.subarray(0, CHECKED_BYTES))) return null;
  return {
    pageBytes: meta.readUInt32LE(8),
    root: Number(meta.readBigUInt64LE(16)),
    pages: Number(meta.readBigUInt64LE(40)),
    transaction: meta.readBigUInt64LE(48),
  };
}

/** 64-bit FNV-1a, bbolt's meta checksum. */
function fnv64(bytes: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash;
}
