/**
 * The frame around every WAL record, and the encoding of its numbers. Little-endian:
 *
 *   length u32 | checksum u32 | kind u8 | payload of that length
 *
 * The checksum is CRC-32C over length, kind and payload. Its seed ties the record to its predecessor or its position.
 */

import { assert } from "../../base/assert.ts";
import { crc32c } from "../../base/crc32c.ts";
import { keepShapeOf } from "../../base/keep-shape.ts";

export interface Frame {
  readonly kind: number;
  readonly end: number;
  readonly checksum: number;
}

export const FRAME_BYTES = 9;
const TWO_32 = 2 ** 32;

/** Returns the frame at `at`, or null if it is truncated or its checksum does not match under `seed`. */
export function readFrame(bytes: Uint8Array, at: number, seed: number): Frame | null {
  if (at + FRAME_BYTES > bytes.length) return null;
  const view = viewOf(bytes);
  const end = at + FRAME_BYTES + view.getUint32(at, true);
  if (end > bytes.length) return null;
  const checksum = frameChecksum(bytes, at, end, seed);
  return checksum === view.getUint32(at + 4, true) ? { kind: bytes[at + 8] as number, end, checksum } : null;
}

/** Computes the checksum over the whole frame except the checksum field. */
function frameChecksum(bytes: Uint8Array, at: number, end: number, seed: number): number {
  return crc32c(bytes, crc32c(bytes, seed, at, at + 4), at + 8, end);
}

/** Writes records into a preallocated buffer. Write each record's payload between `begin` and `finish`. */
export class RecordWriter {
  readonly bytes: Uint8Array;
  readonly #view: DataView;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.#view = viewOf(bytes);
  }

  /** Reserves space for the frame header and returns its offset. */
  begin(): number {
    const at = this.#at;
    this.#at += FRAME_BYTES;
    return at;
  }

  /** Fills in the header of the frame begun at `at`, and returns its checksum. */
  finish(at: number, kind: number, seed: number): number {
    this.#view.setUint32(at, this.#at - at - FRAME_BYTES, true);
    this.bytes[at + 8] = kind;
    const checksum = frameChecksum(this.bytes, at, this.#at, seed);
    this.#view.setUint32(at + 4, checksum, true);
    return checksum;
  }

  get isFull(): boolean {
    return this.#at === this.bytes.length;
  }

  uint8(value: number): void {
    this.bytes[this.#at++] = value;
  }

  uint32(value: number): void {
    this.#view.setUint32(this.#at, value, true);
    this.#at += 4;
  }

  uint64(value: number): void {
    assert(Number.isSafeInteger(value) && value >= 0, "a uint64 field is a non-negative safe integer", { value });
    this.#view.setUint32(this.#at, value % TWO_32, true);
    this.#view.setUint32(this.#at + 4, Math.floor(value / TWO_32), true);
    this.#at += 8;
  }

  id(value: bigint): void {
    this.#view.setBigUint64(this.#at, value, true);
    this.#at += 8;
  }

  blob(value: Uint8Array): void {
    this.bytes.set(value, this.#at);
    this.#at += value.length;
  }
}
keepShapeOf(new RecordWriter(new Uint8Array(0)));

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

export function readUint64(view: DataView, at: number): number {
  return view.getUint32(at, true) + view.getUint32(at + 4, true) * TWO_32;
}
