/** Writes protobuf's wire format, field by field, for the generated encoders. */
import { assert } from "../base/assert.ts";
import { HIGH, LOW, SHORT_STRING_LENGTH, TWO_32, unsignedWord, words } from "./words.ts";

/**
 * Size of the shared blocks that small messages are sliced from. A separate allocation would cost ten times as much as
 * encoding the message.
 */
const BLOCK_BYTES = 16 * 1024;
/** Larger messages are copied out of the block, so that retaining one does not retain the whole block. */
export const SHARED_MAX_BYTES = 2048;
/** The scratch buffer for messages larger than a block is reused if it is no larger than this. */
const LARGE_KEEP_BYTES = 4 * 1024 * 1024;

const NOTHING = new Uint8Array(0);
const utf8Encoder = new TextEncoder();

/**
 * Writes a message back to front, so that a sub-message's length is known when its prefix is written. Callers therefore
 * pass fields in descending order. All methods take the encoded tag (`number << 3 | wire type`). Bytes that `take` has
 * returned are never overwritten.
 */
export class Writer {
  #block: Uint8Array = new Uint8Array(BLOCK_BYTES);
  /** `#block.buffer`. Reading that property is a call into V8's runtime. */
  #memory: ArrayBufferLike = this.#block.buffer;
  /** Scratch buffer for a message larger than a block. Results are always copied out of it. */
  #large: Uint8Array = NOTHING;
  /** While `#large` is in use: the free part of the block before it, in which the next message continues. */
  #interrupted: Uint8Array = NOTHING;
  /** End offset of the current message, which is where the previous message starts. */
  #end = BLOCK_BYTES;
  /** Start offset of the bytes written so far. */
  #position = BLOCK_BYTES;

  /** Bytes written so far for the current message. */
  get length(): number {
    return this.#end - this.#position;
  }

  /** Returns the finished message and starts a new one. */
  take(): Uint8Array {
    const length = this.length;
    if (length > SHARED_MAX_BYTES) {
      const copy = this.#block.slice(this.#position, this.#end);
      this.reset();
      return copy;
    }
    const view = new Uint8Array(this.#memory, this.#position, length);
    this.#end = this.#position;
    return view;
  }

  /** Discards the current message. */
  reset(): void {
    this.#position = this.#end;
    if (this.#block !== this.#large) return;
    if (this.#large.length > LARGE_KEEP_BYTES) this.#large = NOTHING;
    this.#moveTo(this.#interrupted);
  }

  /**
   * Prepends tag and length to a sub-message or packed list. `before` is this writer's `length` from before that
   * content was written.
   */
  prefix(tag: number, before: number): void {
    const size = this.length - before;
    this.#reserve(10);
    this.#varint32(size);
    this.#varint32(tag);
  }

  bytes(tag: number, value: Uint8Array): void {
    this.#reserve(value.length + 10);
    this.#position -= value.length;
    this.#block.set(value, this.#position);
    this.#varint32(value.length);
    this.#varint32(tag);
  }

  string(tag: number, value: string): void {
    const length = value.length;
    this.#reserve(length + 10);
    const start = this.#position - length;
    let at = 0;
    if (length <= SHORT_STRING_LENGTH) {
      for (; at < length; at++) {
        const unit = value.charCodeAt(at);
        if (unit >= 0x80) break;
        this.#block[start + at] = unit;
      }
    }
    if (at < length) this.bytes(tag, utf8Encoder.encode(value));
    else {
      this.#position = start;
      this.#varint32(length);
      this.#varint32(tag);
    }
  }

  bool(tag: number, value: boolean): void {
    this.#reserve(6);
    this.#block[--this.#position] = value ? 1 : 0;
    this.#varint32(tag);
  }

  uint32(tag: number, value: number): void {
    assert(value >>> 0 === value, "a uint32 field takes a 32-bit integer", { tag, value });
    this.#reserve(10);
    this.#varint32(value);
    this.#varint32(tag);
  }

  enumeration(tag: number, value: number): void {
    this.packedEnumeration(value);
    this.#varint32(tag);
  }

  /** Writes one element of a packed enum list. */
  packedEnumeration(value: number): void {
    assert((value | 0) === value, "an enum takes a 32-bit integer", { value });
    this.#reserve(16);
    if (value >= 0) this.#varint32(value);
    else this.#varint64(value >>> 0, 0xffff_ffff);
  }

  uint64(tag: number, value: number): void {
    assert(value >= 0, "an unsigned field takes no negative number", { tag, value });
    this.int64(tag, value);
  }

  /** Takes a safe integer, or 2^63, which is the number nearest to the highest int64 and stands for it. */
  int64(tag: number, value: number): void {
    this.#reserve(16);
    if (value >>> 0 === value) this.#varint32(value);
    else if (value === 2 ** 63) this.#varint64(0xffff_ffff, 0x7fff_ffff);
    else {
      assert(Number.isSafeInteger(value), "a 64-bit number field takes a safe integer", { tag, value });
      this.#varint64(value >>> 0, Math.floor(value / TWO_32) >>> 0);
    }
    this.#varint32(tag);
  }

  /** Writes a signed or unsigned id as its low 64 bits. */
  id(tag: number, value: bigint): void {
    this.#reserve(16);
    unsignedWord[0] = value;
    this.#varint64(words[LOW] as number, words[HIGH] as number);
    this.#varint32(tag);
  }

  #reserve(count: number): void {
    if (count <= this.#position) return;
    const needed = this.length + count;
    if (needed <= BLOCK_BYTES) {
      this.#moveTo(new Uint8Array(BLOCK_BYTES));
      return;
    }
    if (this.#block !== this.#large) this.#interrupted = this.#block.subarray(0, this.#end);
    if (this.#block === this.#large || this.#large.length < needed) this.#large = new Uint8Array(2 * needed);
    this.#moveTo(this.#large);
  }

  /** Switches to another block, carrying over the current message. */
  #moveTo(block: Uint8Array): void {
    const position = block.length - this.length;
    block.set(this.#block.subarray(this.#position, this.#end), position);
    this.#block = block;
    this.#memory = block.buffer;
    this.#position = position;
    this.#end = block.length;
  }

  #varint32(value: number): void {
    if (value < 0x80) {
      this.#block[--this.#position] = value;
      return;
    }
    let at = this.#position - (value < 0x4000 ? 2 : value < 0x20_0000 ? 3 : value < 0x1000_0000 ? 4 : 5);
    this.#position = at;
    for (; value >= 0x80; value >>>= 7) this.#block[at++] = (value & 0x7f) | 0x80;
    this.#block[at] = value;
  }

  #varint64(low: number, high: number): void {
    if (high === 0) {
      this.#varint32(low);
      return;
    }
    // Split into 28, 28 and 8 bits, so that the 7-bit groups stay aligned. All parts but the highest are written in
    // full.
    const middle = ((low >>> 28) | (high << 4)) & 0xfff_ffff;
    const top = high >>> 24;
    if (top === 0) this.#varint32(middle);
    else {
      this.#varint32(top);
      this.#fourGroups(middle);
    }
    this.#fourGroups(low & 0xfff_ffff);
  }

  /** Writes 28 bits as four varint bytes, each with the continuation bit set. */
  #fourGroups(bits: number): void {
    const at = this.#position - 4;
    this.#position = at;
    this.#block[at] = bits | 0x80;
    this.#block[at + 1] = (bits >>> 7) | 0x80;
    this.#block[at + 2] = (bits >>> 14) | 0x80;
    this.#block[at + 3] = (bits >>> 21) | 0x80;
  }
}
