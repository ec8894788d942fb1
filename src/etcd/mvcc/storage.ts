/**
 * Reads and writes the records of the `key` bucket. As in etcd, the key is the revision and the value a
 * mvccpb.KeyValue.
 */
import { AssertionError, assert } from "../../base/assert.ts";
import type { Revision } from "../../base/ids.ts";
import { Slabs } from "../../base/shared-bytes.ts";
import { KeyValue } from "../../proto/gen/mvccpb.ts";
import { Reader } from "../../proto/reader.ts";
import { SHARED_MAX_BYTES } from "../../proto/writer.ts";
import { type Bucket, type BucketReader, LOCATION_WORDS, type ValueCopier } from "../backend/backend.ts";
import type { PreviousVersion, StoredKeyValue } from "../model.ts";
import type { EncodedKeyValues } from "./encoded.ts";
import type { KeyTable, Slot } from "./key-table.ts";
import { isTombstoneKey, mainOf, putKeyForLookup, revisionKey, tombstoneKeyToCopy } from "./revision-key.ts";
import { KEY_VALUE_TAGS } from "./stored-head.ts";
import { NODE_KEYS_MAX } from "./tree-index.ts";

/** The storage under the MVCC store, usually a `WriteBuffer`. Writes are immediately visible to reads. */
export interface StoreStorage extends BucketReader {
  put(bucket: Bucket, key: Uint8Array, value: Uint8Array): void;
  /** Optionally, a `put` after which the caller may reuse both buffers. */
  putCopy?(bucket: Bucket, key: Uint8Array, value: Uint8Array): void;
  delete(bucket: Bucket, key: Uint8Array): void;
  /**
   * Ends a batch of writes that belongs to no Raft entry. It may become durable together with the last applied entry.
   */
  endUnloggedBatch(): void;
  /** Size of the database on disk, which the quota applies to. */
  readonly sizeBytes: number;
  /** `sizeBytes` minus free pages. */
  readonly sizeInUseBytes: number;
}

export const KEY_BUCKET = "key";

/** The revision under which a put is stored. */
interface Version {
  readonly main: number;
  readonly sub: number;
}

/** An entry of the `key` bucket. */
interface StoredBytes {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** Only for versions that enter the cache of recent ones, which drops them in about the same order. */
export const VERSION_SLABS: Slabs = new Slabs();

/** Stores a put. */
export function writeVersion(storage: StoreStorage, main: Revision, sub: number, change: KeyValue): StoredKeyValue {
  // A small message shares its buffer with short-lived ones and would keep it alive, so it is copied.
  const message = KeyValue.encode(change);
  const encoded = message.length > SHARED_MAX_BYTES ? message : VERSION_SLABS.copy(message);
  storage.put(KEY_BUCKET, revisionKey(main, sub, false), encoded);
  // Decode the stored bytes, so that the result does not keep the request's buffer alive.
  return decodeVersion(encoded, main);
}

/** The encoding of the last tombstone. The next one is built in place if its key has the same length. */
let tombstone = { keyBytes: 0, encoded: new Uint8Array(0) };

/** Stores a key's tombstone, usually without allocating. */
export function writeTombstone(storage: StoreStorage, main: Revision, sub: number, table: KeyTable, slot: Slot): void {
  const keyBytes = table.keyLength(slot);
  // The key is a tombstone's only field, so it ends the encoding.
  if (keyBytes === tombstone.keyBytes) table.copyKey(slot, tombstone.encoded, tombstone.encoded.length - keyBytes);
  else tombstone = { keyBytes, encoded: KeyValue.encode(KeyValue.create({ key: table.key(slot) })).slice() };
  const { encoded } = tombstone;
  if (storage.putCopy !== undefined) storage.putCopy(KEY_BUCKET, tombstoneKeyToCopy(main, sub), encoded);
  else storage.put(KEY_BUCKET, revisionKey(main, sub, true), encoded.slice());
}

/** Returns the stored encoding of a put without copying it. The bytes are valid until the next read. */
export function peekVersion(storage: BucketReader, { main, sub }: Version): Uint8Array {
  const bytes = storage.peek(KEY_BUCKET, putKeyForLookup(main, sub));
  assert(bytes !== null, "the index and the values agree", { main, sub });
  assert(modRevisionIn(new Reader(bytes)) === main, "a stored value has the revision of its key", { main, sub });
  return bytes;
}

/** Appends the stored encoding of a key that is live at revision `at` to `kvs`, which must be the copier's target. */
export function copyVersion(copier: ValueCopier, kvs: EncodedKeyValues, table: KeyTable, slot: Slot, at: number): void {
  const locations = table.main(slot) <= at ? table.locations(slot) : null;
  if (locations !== null && copier.copyFrom(locations, table.locationAt(slot))) return;
  const { main, sub } = table.at(slot, at) as Version;
  const isStored = copier.copy(putKeyForLookup(main, sub), locations, table.locationAt(slot));
  assert(isStored, "the index and the values agree", { main, sub });
  const stored = new Reader(kvs.bytes, kvs.lastStart, kvs.length);
  assert(modRevisionIn(stored) === main, "a stored value has the revision of its key", { main, sub });
}

const upcoming = new Uint32Array(NODE_KEYS_MAX * LOCATION_WORDS);

/** Prepares `copyVersion` for slots[start, end). Does not change what it copies. */
export function prefetchVersions(
  copier: ValueCopier,
  table: KeyTable,
  slots: readonly Slot[],
  start: number,
  end: number,
): void {
  // The file is in revision order, so keys that were written one after another need no help.
  if (end <= start || Math.abs(table.main(slots[end - 1] as Slot) - table.main(slots[start] as Slot)) < end - start)
    return;
  for (let i = start, to = 0; i < end; i++) {
    const locations = table.locations(slots[i] as Slot);
    const at = table.locationAt(slots[i] as Slot);
    for (let word = 0; word < LOCATION_WORDS; word++) upcoming[to++] = locations[at + word] as number;
  }
  copier.prefetch(upcoming, end - start);
}

/** Reads only the mod revision of an encoded key-value; 0 for a tombstone. */
function modRevisionIn(reader: Reader): number {
  while (reader.more()) {
    const tag = reader.tag();
    if (tag === KEY_VALUE_TAGS.modRevision) return reader.int64();
    reader.skip(tag);
  }
  return 0;
}

export function readVersion(storage: BucketReader, { main, sub }: Version): StoredKeyValue {
  const bytes = storage.get(KEY_BUCKET, putKeyForLookup(main, sub));
  assert(bytes !== null, "the index and the values agree", { main, sub });
  return decodeVersion(bytes, main);
}

/** Like `readVersion`, for a version that will be cached. */
export function readVersionToCache(storage: BucketReader, { main, sub }: Version): StoredKeyValue {
  const bytes = storage.peek(KEY_BUCKET, putKeyForLookup(main, sub));
  assert(bytes !== null, "the index and the values agree", { main, sub });
  return decodeVersion(VERSION_SLABS.copy(bytes), main);
}

/** A stored put that is read at most once, and not at all if `cached` has it. */
export class LazyVersion implements PreviousVersion {
  readonly bytes: number;
  readonly #storage: BucketReader;
  readonly #version: Version;
  #kv: StoredKeyValue | null;

  constructor(storage: BucketReader, version: Version, maxBytes: number, cached: StoredKeyValue | null) {
    this.bytes = cached === null ? maxBytes : cached.key.length + cached.value.length;
    this.#storage = storage;
    this.#version = version;
    this.#kv = cached;
  }

  read(): StoredKeyValue {
    this.#kv ??= readVersion(this.#storage, this.#version);
    return this.#kv;
  }
}

/** Decodes a stored put. The key and value of the result are views of `bytes`. */
export function decodeVersion(bytes: Uint8Array, main: number): StoredKeyValue {
  const kv = KeyValue.decode(bytes) as StoredKeyValue;
  assert(kv.modRevision === main && kv.version > 0, "a stored value has the revision of its key", { main });
  return kv;
}

/** A tombstone is stored with only its key, so its mod revision comes from the revision key. */
export function readChange({ key, value }: StoredBytes): StoredKeyValue {
  const kv = KeyValue.decode(value) as StoredKeyValue;
  assert((kv.version === 0) === isTombstoneKey(key), "a tombstone is marked in its key");
  return kv.version === 0 ? { ...kv, modRevision: mainOf(key) as Revision } : kv;
}

/** The storage of a detached store, apart from its sizes. */
export const NO_STORAGE: Omit<StoreStorage, "sizeBytes" | "sizeInUseBytes"> = {
  get: detached,
  peek: detached,
  range: detached,
  scan: detached,
  put: detached,
  delete: detached,
  endUnloggedBatch: detached,
} as const;

function detached(): never {
  throw new AssertionError("a detached store is not read or written", {});
}
