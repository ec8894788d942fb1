/**
 * Reads what the key index needs from a stored mvccpb.KeyValue. A start does this for every record, so it avoids the
 * allocations of the general decoder.
 */
import { CodecError } from "../../base/codec.ts";
import { EMPTY_BYTES, Reader } from "../../proto/reader.ts";

export const KEY_VALUE_TAGS = {
  key: 10,
  createRevision: 16,
  modRevision: 24,
  version: 32,
  value: 42,
  lease: 48,
} as const;

export interface StoredHead {
  /** A view of the stored bytes. */
  readonly key: Uint8Array;
  readonly created: number;
  readonly version: number;
  readonly lease: bigint;
}

const WIRE_VARINT = 0;
const WIRE_LENGTH = 2;
const VARINT_MAX_SCALE = 2 ** 63;

/** The offset of the next byte that `readHead` reads. */
let at = 0;

/** Throws `CodecError` if `bytes` is not a KeyValue. */
export function readHead(bytes: Uint8Array): StoredHead {
  let key = EMPTY_BYTES;
  let created = 0;
  let version = 0;
  let lease = 0n;
  for (at = 0; at < bytes.length;) {
    const tag = varint(bytes);
    const start = at;
    const number = varint(bytes);
    if ((tag & 7) === WIRE_LENGTH) at += number;
    else if ((tag & 7) !== WIRE_VARINT) throw new CodecError("a stored key-value has a field of an unknown type");
    if (at > bytes.length) throw new CodecError("a stored key-value is truncated");
    if (tag === KEY_VALUE_TAGS.key) key = bytes.subarray(at - number, at);
    else if (tag === KEY_VALUE_TAGS.createRevision) created = number;
    else if (tag === KEY_VALUE_TAGS.version) version = number;
    else if (tag === KEY_VALUE_TAGS.lease) lease = new Reader(bytes, start).int64Id();
  }
  return { key, created, version, lease };
}

/** Exact up to 2^53. */
function varint(bytes: Uint8Array): number {
  let value = 0;
  for (let scale = 1; at < bytes.length && scale <= VARINT_MAX_SCALE; scale *= 0x80) {
    const byte = bytes[at++] as number;
    value += (byte & 0x7f) * scale;
    if (byte < 0x80) return value;
  }
  throw new CodecError("a stored key-value has a malformed number");
}
