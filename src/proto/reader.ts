/** Reads protobuf's wire format, field by field, for the generated decoders. */
import { CodecError } from "../base/codec.ts";
import { keepShapeOf } from "../base/keep-shape.ts";
import { HIGH, LOW, SHORT_STRING_LENGTH, signedWord, TWO_32, unsignedWord, words } from "./words.ts";

export const EMPTY_BYTES: Uint8Array = new Uint8Array(0);

/**
 * Maximum nesting of messages and unknown groups. The limit only protects the stack. It is far above what any valid
 * message needs (259 for a 128-level transaction in its log entry), so wrapping a validated request never makes it
 * undecodable.
 */
export const NESTING_MAX = 512;

const utf8Decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

const CACHE_SLOTS = 64;

/**
 * A direct-mapped cache from two 32-bit words to a bigint. Creating a bigint costs more than decoding the rest of a
 * response header, and a connection sees the same few cluster and member ids repeatedly.
 */
class BigIntCache {
  readonly #low = new Int32Array(CACHE_SLOTS);
  readonly #high = new Int32Array(CACHE_SLOTS);
  readonly #values: bigint[] = new Array<bigint>(CACHE_SLOTS).fill(0n); // an unused slot maps words 0, 0 to 0n
  readonly #view: BigInt64Array | BigUint64Array;

  /** `view` is the signed or the unsigned 64-bit view of `words`. */
  constructor(view: BigInt64Array | BigUint64Array) {
    this.#view = view;
  }

  of(low: number, high: number): bigint {
    const slot = (low ^ (high >>> 8)) & (CACHE_SLOTS - 1);
    if (this.#low[slot] === low && this.#high[slot] === high) return this.#values[slot] as bigint;
    words[LOW] = low;
    words[HIGH] = high;
    const value = this.#view[0] as bigint;
    this.#low[slot] = low;
    this.#high[slot] = high;
    this.#values[slot] = value;
    return value;
  }
}

const signedCache = new BigIntCache(signedWord);
const unsignedCache = new BigIntCache(unsignedWord);

/** Reads one message's fields in wire order. Every method throws `CodecError` on malformed input. */
export class Reader {
  readonly #bytes: Uint8Array;
  /** `#bytes.buffer` once it was needed. Reading that property is a call into V8's runtime. */
  #memory: ArrayBufferLike | null = null;
  /** End offset of the innermost open message. */
  #end: number;
  #position = 0;
  #depth = 0;
  /**
   * Low and high 32 bits of the most recently read varint. They are signed, because V8 would store a number of 2^31 or
   * more in a separate allocation, and then also every offset that is computed from it.
   */
  #low = 0;
  #high = 0;

  /** Reads the message in bytes[start, end). */
  constructor(bytes: Uint8Array, start = 0, end: number = bytes.length) {
    this.#bytes = bytes;
    this.#position = start;
    this.#end = end;
  }

  /** Returns whether the open message has more fields. */
  more(): boolean {
    return this.#position < this.#end;
  }

  /** Opens a sub-message or packed list. Pass the result to `leave` to close it. */
  enter(): number {
    const length = this.#length();
    const outer = this.#end;
    if (++this.#depth > NESTING_MAX) throw new CodecError("message nested too deeply");
    this.#end = this.#position + length;
    return outer;
  }

  leave(outer: number): void {
    this.#depth--;
    this.#end = outer;
  }

  /** Reads the next field's tag: `number << 3 | wire type`. */
  tag(): number {
    if (this.#position < this.#end) {
      const byte = this.#bytes[this.#position] as number;
      if (byte < 0x80 && byte >= 8) {
        this.#position++;
        return byte;
      }
    }
    this.#varint();
    if (this.#high !== 0 || this.#low >>> 3 === 0) throw new CodecError("malformed field tag");
    return this.#low >>> 0;
  }

  bool(): boolean {
    this.#varint();
    return this.#low !== 0 || this.#high !== 0;
  }

  uint32(): number {
    this.#varint();
    return this.#low >>> 0;
  }

  /** Reads an enum value. Unknown numbers are preserved, as proto3 requires. */
  enumeration<Value extends number>(): Value {
    this.#varint();
    return this.#low as Value;
  }

  /** Reads a uint64 as a number, saturating at `Number.MAX_SAFE_INTEGER`. */
  uint64(): number {
    this.#varint();
    if (this.#high === 0) return this.#low >>> 0;
    return Math.min((this.#high >>> 0) * TWO_32 + (this.#low >>> 0), Number.MAX_SAFE_INTEGER);
  }

  /** Reads an int64 as a number, saturating at the safe integer range. */
  int64(): number {
    this.#varint();
    if (this.#high === 0) return this.#low >>> 0;
    const value = this.#high * TWO_32 + (this.#low >>> 0);
    return Math.max(Number.MIN_SAFE_INTEGER, Math.min(value, Number.MAX_SAFE_INTEGER));
  }

  uint64Id(): bigint {
    this.#varint();
    return unsignedCache.of(this.#low, this.#high);
  }

  int64Id(): bigint {
    this.#varint();
    return signedCache.of(this.#low, this.#high);
  }

  /** Reads a bytes field as a view of the input, without copying. */
  bytes(): Uint8Array {
    const length = this.#length();
    if (length === 0) return EMPTY_BYTES;
    // `subarray` on a Buffer would create another Buffer, which is slower.
    this.#memory ??= this.#bytes.buffer;
    const view = new Uint8Array(this.#memory, this.#bytes.byteOffset + this.#position, length);
    this.#position += length;
    return view;
  }

  string(): string {
    const length = this.#length();
    const start = this.#position;
    this.#position += length;
    if (length <= SHORT_STRING_LENGTH) {
      let text = "";
      let at = start;
      for (; at < this.#position; at++) {
        const byte = this.#bytes[at] as number;
        if (byte >= 0x80) break;
        text += String.fromCharCode(byte);
      }
      if (at === this.#position) return text;
    }
    try {
      return utf8Decoder.decode(this.#bytes.subarray(start, this.#position));
    } catch {
      throw new CodecError("string is not UTF-8");
    }
  }

  /** Skips an unknown field. */
  skip(tag: number): void {
    switch (tag & 7) {
      case 0:
        this.#varint();
        break;
      case 1:
        this.#advance(8);
        break;
      case 2:
        this.#advance(this.#length());
        break;
      case 3:
        this.#skipGroup(tag + 1);
        break;
      case 5:
        this.#advance(4);
        break;
      default:
        throw new CodecError("malformed wire type");
    }
  }

  #skipGroup(endTag: number): void {
    if (++this.#depth > NESTING_MAX) throw new CodecError("message nested too deeply");
    for (let tag = this.tag(); tag !== endTag; tag = this.tag()) this.skip(tag);
    this.#depth--;
  }

  #advance(count: number): void {
    if (count > this.#end - this.#position) throw new CodecError("message ends inside a field");
    this.#position += count;
  }

  /** Reads a length prefix and checks that it fits in the open message. */
  #length(): number {
    this.#varint();
    const length = this.#low >>> 0;
    if (this.#high !== 0 || length > this.#end - this.#position) throw new CodecError("length exceeds the message");
    return length;
  }

  #varint(): void {
    this.#high = 0;
    let low = 0;
    for (let shift = 0; shift < 28; shift += 7) {
      const byte = this.#byte();
      low |= (byte & 0x7f) << shift;
      if (byte < 0x80) {
        this.#low = low;
        return;
      }
    }
    this.#longVarint(low);
  }

  /** Reads bytes five to ten of a varint. Bits beyond the 64th are dropped, as in Go. */
  #longVarint(lowest28: number): void {
    const fifth = this.#byte();
    this.#low = lowest28 | ((fifth & 0x0f) << 28);
    let high = (fifth & 0x7f) >>> 4;
    let last = fifth;
    for (let shift = 3; last >= 0x80; shift += 7) {
      if (shift > 31) throw new CodecError("varint longer than ten bytes");
      last = this.#byte();
      high |= (last & 0x7f) << shift;
    }
    this.#high = high;
  }

  #byte(): number {
    if (this.#position >= this.#end) throw new CodecError("message ends inside a field");
    return this.#bytes[this.#position++] as number;
  }
}

/** A reader that rejects more than `fieldsMax` fields in total, because two input bytes can allocate a whole object. */
export class BoundedReader extends Reader {
  #fieldsLeft: number;

  constructor(bytes: Uint8Array, fieldsMax: number) {
    super(bytes);
    this.#fieldsLeft = fieldsMax;
  }

  override tag(): number {
    if (--this.#fieldsLeft < 0) throw new CodecError("message has too many fields");
    return super.tag();
  }
}

keepShapeOf(new Reader(EMPTY_BYTES));
keepShapeOf(new BoundedReader(EMPTY_BYTES, 0));
