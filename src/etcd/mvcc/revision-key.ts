/**
 * Keys of the `key` bucket, in etcd's layout: 8 bytes of main revision, `_`, 8 bytes of sub revision, big-endian, and a
 * trailing `t` for a tombstone. The bucket is thus sorted by revision, and HashKV covers the same bytes as in etcd.
 */
import { copyOf } from "../../base/shared-bytes.ts";

const HALF = 2 ** 32;
const SEPARATOR = 0x5f;
const TOMBSTONE_MARK = 0x74;
const PUT_BYTES = 17;
const TOMBSTONE_BYTES = 18;

/** Returns a plain array, because a `Buffer` among the keys would make V8 discard code that has seen only those. */
export function revisionKey(main: number, sub: number, isTombstone: boolean): Uint8Array {
  writePutKey(copied, main, sub);
  return copyOf(copied, 0, isTombstone ? TOMBSTONE_BYTES : PUT_BYTES);
}

const copied = new Uint8Array(TOMBSTONE_BYTES).fill(TOMBSTONE_MARK);
const lookedUp = new Uint8Array(PUT_BYTES);

/** Returns a put's revision key in a shared buffer that is valid until the next call. Use it only for lookups. */
export function putKeyForLookup(main: number, sub: number): Uint8Array {
  writePutKey(lookedUp, main, sub);
  return lookedUp;
}

/** Returns a tombstone's revision key in a shared buffer that is valid until the next key is made. */
export function tombstoneKeyToCopy(main: number, sub: number): Uint8Array {
  writePutKey(copied, main, sub);
  return copied;
}

function writePutKey(key: Uint8Array, main: number, sub: number): void {
  writeWord(key, 0, Math.floor(main / HALF));
  writeWord(key, 4, main);
  key[8] = SEPARATOR;
  writeWord(key, 9, Math.floor(sub / HALF));
  writeWord(key, 13, sub);
}

/** Writes the low 32 bits of `value`. `Buffer.writeUInt32BE` spends more time checking its arguments than writing. */
function writeWord(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

export function mainOf(key: Uint8Array, at = 0): number {
  return word(key, at) * HALF + word(key, at + 4);
}

export function subOf(key: Uint8Array, at = 0): number {
  return word(key, at + 9) * HALF + word(key, at + 13);
}

export function isRevisionKey(key: Uint8Array): boolean {
  return key[8] === SEPARATOR && (key.length === PUT_BYTES || (isTombstoneKey(key) && key[17] === TOMBSTONE_MARK));
}

export function isTombstoneKey(key: Uint8Array): boolean {
  return key.length === TOMBSTONE_BYTES;
}

function word(bytes: Uint8Array, at: number): number {
  const high = ((bytes[at] as number) << 24) | ((bytes[at + 1] as number) << 16);
  return (high | ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number)) >>> 0;
}
