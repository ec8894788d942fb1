/**
 * Builds the repeated `kvs` field of etcdserverpb.RangeResponse directly from stored bytes, without decoding and
 * re-encoding them. The key-values are gathered in a pooled buffer, which becomes the response if it is well filled.
 */

import type { BlockMemory } from "../../base/block-memory.ts";
import { capacityFor, SHARED_POOL } from "../../base/buffer-pool.ts";
import { keepShapeOf } from "../../base/keep-shape.ts";
import type { ValueTarget } from "../backend/backend.ts";
import type { KeyTable, KeyVersion, Slot } from "./key-table.ts";
import { KEY_VALUE_TAGS as TAGS } from "./stored-head.ts";

/** The protobuf tag of `kvs`: field 2, length-delimited. */
const KVS_TAG = 0x12;
/** Maximum size of a tag plus a varint. */
const FIELD_MAX_BYTES = 11;
/** The largest buffer that is retained between responses. */
const KEPT_BYTES = 2 * 1024 * 1024;

let buffer = SHARED_POOL.take(capacityFor(0));

/**
 * Accumulates encoded key-values for a range response. All instances share one buffer, so call `take` on one before
 * using another.
 */
export class EncodedKeyValues implements ValueTarget {
  #end = 0;
  #lastStart = 0;

  get bytes(): Uint8Array {
    return buffer;
  }

  /** The offset of the key-value that was placed last, which ends at `length`. */
  get lastStart(): number {
    return this.#lastStart;
  }

  get length(): number {
    return this.#end;
  }

  /** Appends the field header for a stored key-value, and returns the offset to which the caller must copy it. */
  place(length: number): number {
    this.#reserve(length + FIELD_MAX_BYTES);
    this.#field(KVS_TAG, length);
    this.#lastStart = this.#end;
    this.#end += length;
    return this.#lastStart;
  }

  /** Appends a key-value without value and lease, for a keys-only range. */
  addKey(table: KeyTable, slot: Slot, { created, main, version }: KeyVersion): void {
    const keyBytes = table.keyLength(slot);
    const length =
      4 + varintBytes(keyBytes) + keyBytes + varintBytes(created) + varintBytes(main) + varintBytes(version);
    this.#reserve(length + FIELD_MAX_BYTES);
    this.#field(KVS_TAG, length);
    this.#field(TAGS.key, keyBytes);
    table.copyKey(slot, buffer, this.#end);
    this.#end += keyBytes;
    this.#field(TAGS.createRevision, created);
    this.#field(TAGS.modRevision, main);
    this.#field(TAGS.version, version);
  }

  /** Returns the gathered bytes, as a chunk of `memory` if given, and resets the buffer. */
  take(memory?: BlockMemory): Uint8Array {
    let taken = buffer.subarray(0, this.#end);
    this.#end = 0;
    if (2 * taken.length < buffer.length || memory?.adopt(taken) !== true) {
      const copy = memory === undefined ? Buffer.allocUnsafeSlow(taken.length) : memory.take(taken.length);
      copy.set(taken);
      taken = copy;
      release(buffer);
    }
    // The next response is likely to have a similar size.
    buffer = SHARED_POOL.take(Math.min(capacityFor(taken.length), KEPT_BYTES));
    return taken;
  }

  #reserve(bytes: number): void {
    if (this.#end + bytes <= buffer.length) return;
    const larger = SHARED_POOL.take(capacityFor(this.#end + bytes));
    larger.set(buffer.subarray(0, this.#end));
    release(buffer);
    buffer = larger;
  }

  #field(tag: number, value: number): void {
    buffer[this.#end++] = tag;
    let rest = value;
    while (rest >= 0x80) {
      buffer[this.#end++] = (rest % 0x80) | 0x80;
      rest = Math.floor(rest / 0x80);
    }
    buffer[this.#end++] = rest;
  }
}
keepShapeOf(new EncodedKeyValues());

function release(used: Uint8Array): void {
  if (used.length <= KEPT_BYTES) SHARED_POOL.give(used);
}

function varintBytes(value: number): number {
  let bytes = 1;
  for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes++;
  return bytes;
}
