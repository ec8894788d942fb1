/**
 * Verifies many values in one buffer with one CRC-32 computation. For values of 300 bytes that is three times as fast
 * as one computation each, whose set-up and last bytes dominate.
 *
 * A CRC is linear: crc(A + B) = shift(crc(A), length of B) xor crc(B), where `shift` multiplies by x^(8 * length)
 * modulo the polynomial. The CRC that the buffer must have thus follows from the values' known checksums, without
 * reading the values.
 */

import { crc32 } from "@node-rs/crc32";
import { keepShapeOf } from "../../../base/keep-shape.ts";

const POLYNOMIAL_REVERSED = 0xedb88320;
/** Values of this size are verified on their own. The limit bounds the shift tables to 1 MiB. */
const SINGLE_FROM_BYTES = 2048;
/** Up to this many bytes between two values, a loop is faster than a call of `crc32`. */
const LOOP_MAX_BYTES = 32;

/** The effect of each byte on a CRC. */
const BYTE_TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = timesX(crc);
  return crc;
});
/** Per length, built on first use: for each of a CRC's eight nibbles, the shifted value of its sixteen states. */
const shiftTables = new Array<Int32Array | null>(SINGLE_FROM_BYTES).fill(null);

export class BatchCheck {
  /** The part of the buffer that is not verified yet, and the CRC that it must have. */
  #start = 0;
  #end = 0;
  #expected = 0;
  #isIntact = true;

  /**
   * Adds the value at bytes[at, at + length), which must have this CRC-32. It must lie after the previous value, and no
   * earlier byte may change from now on.
   */
  add(bytes: Uint8Array, at: number, length: number, checksum: number): void {
    if (length >= SINGLE_FROM_BYTES) {
      this.isIntact(bytes);
      if (crcOf(bytes, at, at + length, 0) !== (checksum | 0)) this.#isIntact = false;
      return;
    }
    if (this.#start === this.#end) this.#start = at;
    else this.#expected = crcOf(bytes, this.#end, at, this.#expected);
    this.#expected = shift(this.#expected, length) ^ checksum;
    this.#end = at + length;
  }

  /** Whether every value that was added so far has its checksum. */
  isIntact(bytes: Uint8Array): boolean {
    if (crcOf(bytes, this.#start, this.#end, 0) !== this.#expected) this.#isIntact = false;
    this.#start = this.#end;
    this.#expected = 0;
    return this.#isIntact;
  }
}
keepShapeOf(new BatchCheck());

/** The CRC-32 of bytes[start, end), as a signed number. `seed` is that of the preceding data. */
function crcOf(bytes: Uint8Array, start: number, end: number, seed: number): number {
  if (end - start > LOOP_MAX_BYTES) return crc32(bytes.subarray(start, end), seed >>> 0) | 0;
  let crc = ~seed;
  for (let at = start; at < end; at++) crc = (BYTE_TABLE[(crc ^ (bytes[at] as number)) & 255] as number) ^ (crc >>> 8);
  return ~crc;
}

function shift(crc: number, length: number): number {
  const table = shiftTables[length] ?? buildShiftTable(length);
  let shifted = 0;
  for (let nibble = 0; nibble < 8; nibble++) shifted ^= table[16 * nibble + ((crc >>> (4 * nibble)) & 15)] as number;
  return shifted;
}

function buildShiftTable(length: number): Int32Array {
  const table = new Int32Array(8 * 16);
  // The highest bit stands for x^0, and each lower one for the next power.
  let product = 1 << 31;
  for (let byte = 0; byte < length; byte++) product = (BYTE_TABLE[product & 255] as number) ^ (product >>> 8);
  for (let bit = 31; bit >= 0; bit--, product = timesX(product)) {
    const row = 16 * (bit >> 2);
    for (let state = 0; state < 16; state++)
      if (state & (1 << (bit & 3))) table[row + state] = (table[row + state] as number) ^ product;
  }
  shiftTables[length] = table;
  return table;
}

function timesX(crc: number): number {
  return (crc >>> 1) ^ (crc & 1 ? POLYNOMIAL_REVERSED : 0);
}
