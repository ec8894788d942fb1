/**
 * The memory backend's file format: a sequence of commits, each with a checksum, a length, the log position and the
 * changes. The first commit holds the full state. Only the last commit can be torn by a crash, because each is synced
 * before the next is written.
 */
import { assert } from "../../base/assert.ts";
import { crc32c } from "../../base/crc32c.ts";
import type { LogBase } from "../model.ts";
import { BackendError, BUCKETS, type Change } from "./backend.ts";
import { decodeBase, encodeBase } from "./base-codec.ts";
import { ENTRY_BYTES, MemoryBuckets } from "./buckets.ts";

/** The contents of a memory backend. */
export interface State {
  base: LogBase | null;
  readonly buckets: MemoryBuckets;
}

export interface Image {
  readonly state: State;
  /** Whether the file ends with a partial commit, which is ignored. */
  readonly isTorn: boolean;
}

const LENGTH_BYTES = 4;
/** A commit's header: the checksum of everything after it, then the body length. */
const HEAD_BYTES = 8;
const CHANGE_BYTES: number = 1 + 2 * LENGTH_BYTES;

assert(CHANGE_BYTES <= ENTRY_BYTES, "the size estimate of an entry covers its length fields");

export function emptyState(): State {
  return { base: null, buckets: new MemoryBuckets() };
}

export function encodeCommit(changes: readonly Change[], base: LogBase): Uint8Array {
  let capacity = 0;
  for (const { key, value } of changes) capacity += CHANGE_BYTES + key.length + (value?.length ?? 0);
  const writer = new CommitWriter(capacity, base);
  for (const { bucket, key, value } of changes) writer.add(bucket, key, value);
  return writer.finish();
}

/** Encodes the full state as a single commit. */
export function encodeState({ base, buckets }: State): Uint8Array {
  assert(base !== null, "an image requires a commit");
  const writer = new CommitWriter(buckets.sizeBytes, base);
  for (const bucket of BUCKETS) buckets.each(bucket, (key, value) => writer.add(bucket, key, value));
  return writer.finish();
}

class CommitWriter {
  readonly #bytes: Buffer;
  #at: number;

  constructor(capacity: number, base: LogBase) {
    const encodedBase = encodeBase(base);
    this.#bytes = Buffer.allocUnsafe(HEAD_BYTES + LENGTH_BYTES + encodedBase.length + capacity);
    this.#at = this.#bytes.writeUInt32BE(encodedBase.length, HEAD_BYTES);
    this.#put(encodedBase);
  }

  /** `key` is bytes or a latin-1 string. A null `value` is a deletion. */
  add(bucket: (typeof BUCKETS)[number], key: Uint8Array | string, value: Uint8Array | null): void {
    this.#at = this.#bytes.writeUInt8(BUCKETS.indexOf(bucket), this.#at);
    this.#at = this.#bytes.writeUInt32BE(key.length, this.#at);
    if (typeof key === "string") this.#at += this.#bytes.write(key, this.#at, "latin1");
    else this.#put(key);
    this.#at = this.#bytes.writeUInt32BE(value === null ? 0 : value.length + 1, this.#at);
    if (value !== null) this.#put(value);
  }

  finish(): Uint8Array {
    this.#bytes.writeUInt32BE(this.#at - HEAD_BYTES, LENGTH_BYTES);
    this.#bytes.writeUInt32BE(crc32c(this.#bytes, 0, LENGTH_BYTES, this.#at));
    return this.#bytes.subarray(0, this.#at);
  }

  #put(bytes: Uint8Array): void {
    this.#bytes.set(bytes, this.#at);
    this.#at += bytes.length;
  }
}

/** Throws `BackendError` if even the first commit is incomplete or corrupt. */
export function decodeImage(image: Uint8Array, name: string): Image {
  const bytes = Buffer.from(image.buffer, image.byteOffset, image.byteLength);
  const state = emptyState();
  let at = 0;
  while (at < bytes.length) {
    const end = endOfCommit(bytes, at);
    if (end === null) break;
    readCommit(bytes, at + HEAD_BYTES, end, state);
    at = end;
  }
  if (state.base === null) throw new BackendError(`${name}: damaged: checksum mismatch`);
  return { state, isTorn: at < bytes.length };
}

/** Returns the end offset of the commit at `at`, or null if it is incomplete or corrupt. */
function endOfCommit(bytes: Buffer, at: number): number | null {
  if (at + HEAD_BYTES > bytes.length) return null;
  const end = at + HEAD_BYTES + bytes.readUInt32BE(at + LENGTH_BYTES);
  if (end > bytes.length) return null;
  return bytes.readUInt32BE(at) === crc32c(bytes, 0, at + LENGTH_BYTES, end) ? end : null;
}

function readCommit(bytes: Buffer, from: number, end: number, state: State): void {
  let at = from;
  const number = (): number => {
    at += LENGTH_BYTES;
    return bytes.readUInt32BE(at - LENGTH_BYTES);
  };
  const part = (length: number): Uint8Array => {
    at += length;
    return Uint8Array.prototype.slice.call(bytes, at - length, at);
  };
  state.base = decodeBase(part(number()));
  while (at < end) {
    const bucket = BUCKETS[bytes.readUInt8(at++)];
    assert(bucket !== undefined, "a commit names only known buckets");
    const key = part(number());
    const length = number();
    if (length === 0) state.buckets.delete(bucket, key);
    else state.buckets.put(bucket, key, part(length - 1));
  }
}
