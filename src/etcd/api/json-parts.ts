/**
 * Converts an encoded protobuf message of any size to JSON incrementally. Neither the decoded message nor its JSON is
 * ever held in full, and input buffers are released as they are read.
 */
import { assert } from "../../base/assert.ts";
import type { Pieces } from "../../base/codec.ts";
import { base64Of, isOmitted, toJson, valueText } from "../../proto/json.ts";
import { type FieldInfo, type MessageCodec, valueIn } from "../../proto/wire.ts";

const WIRE_VARINT = 0;
const WIRE_LENGTH = 2;

/**
 * Yields parts that concatenate to `toJson` of the decoded message, with fields in encoded order. The message must come
 * from this server's encoder: each field at most once, and the items of a repeated field adjacent. `sliceBytes` of
 * it, a multiple of 3, are converted per step.
 */
export function* jsonParts(codec: MessageCodec<unknown>, message: Pieces, sliceBytes: number): Generator<string, void> {
  const converter = new Converter(message, sliceBytes);
  yield* converter.message(codec, message.length);
  yield converter.finish();
}

class Converter {
  readonly #input: PieceReader;
  /** JSON that has not been yielded yet. */
  #text = "";
  readonly #sliceBytes: number;

  constructor(message: Pieces, sliceBytes: number) {
    this.#sliceBytes = sliceBytes;
    this.#input = new PieceReader(message);
  }

  *message(codec: MessageCodec<unknown>, length: number): Generator<string, void> {
    const input = this.#input;
    if (length <= this.#sliceBytes) {
      this.#text += toJson(codec, codec.decode(input.take(length)));
      return;
    }
    const fields = codec.fields();
    const end = input.position + length;
    let previous: FieldInfo | null = null;
    this.#text += "{";
    while (input.position < end) {
      const head: number[] = [];
      const tag = input.varint(head);
      const field = fields.find(({ number }) => number === tag >>> 3);
      assert(field !== undefined && [WIRE_VARINT, WIRE_LENGTH].includes(tag & 7), "a response has known fields", {
        tag,
      });
      const second = input.varint(head);
      const size = (tag & 7) === WIRE_LENGTH ? second : 0;
      if (field.type === "message" || (field.type === "bytes" && size > 0)) {
        this.#text += separator(previous, field);
        if (field.type === "bytes") yield* this.#bytes(size);
        else yield* this.message(field.message as MessageCodec<unknown>, size);
        previous = field;
      } else {
        // Decode a message that holds only this field, so that the generated code parses the value.
        const value = valueIn(field, codec.decode(Buffer.concat([Uint8Array.from(head), input.take(size)])));
        if (isOmitted(field, value)) continue;
        for (const item of field.repeated ? (value as readonly unknown[]) : [value]) {
          this.#text += separator(previous, field) + valueText(field, item);
          previous = field;
        }
      }
      if (this.#text.length >= this.#sliceBytes) yield this.#takeText();
    }
    this.#text += previous?.repeated ? "]}" : "}";
  }

  /** Releases the consumed input buffers and returns the remaining JSON. */
  finish(): string {
    this.#input.releaseConsumed();
    return this.#takeText();
  }

  *#bytes(length: number): Generator<string, void> {
    this.#text += '"';
    for (let left = length; left > 0; left -= this.#sliceBytes) {
      this.#text += base64Of(this.#input.take(Math.min(left, this.#sliceBytes)));
      if (left > this.#sliceBytes) yield this.#takeText();
    }
    this.#text += '"';
  }

  #takeText(): string {
    const text = this.#text;
    this.#text = "";
    return text;
  }
}

/** Returns the JSON between a value of `previous` (or the opening brace, if null) and a value of `field`. */
function separator(previous: FieldInfo | null, field: FieldInfo): string {
  if (previous === field) return ",";
  const close = previous === null ? "" : previous.repeated ? "]," : ",";
  return `${close}"${field.name}":${field.repeated ? "[" : ""}`;
}

/** Reads across a message's buffers, and calls `done` for each one once it has been consumed. */
class PieceReader {
  readonly #message: Pieces;
  #index = 0;
  #offset = 0;
  /** Bytes read so far. */
  position = 0;

  constructor(message: Pieces) {
    this.#message = message;
  }

  /** Reads a varint, exact up to 2^53, and appends its encoded bytes to `raw`. */
  varint(raw: number[]): number {
    let value = 0;
    for (let scale = 1; ; scale *= 0x80) {
      const byte = this.#piece()[this.#offset++] as number;
      this.position++;
      raw.push(byte);
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
  }

  /** Reads `length` bytes. The result is valid only until the next read. */
  take(length: number): Uint8Array {
    if (length === 0) return new Uint8Array(0);
    const first = this.#takeOfPiece(length);
    if (first.length === length) return first;
    const joined = Buffer.allocUnsafe(length);
    joined.set(first);
    for (let filled = first.length; filled < length;) {
      const part = this.#takeOfPiece(length - filled);
      joined.set(part, filled);
      filled += part.length;
    }
    return joined;
  }

  releaseConsumed(): void {
    const { pieces, done } = this.#message;
    for (let piece = pieces[this.#index]; piece?.length === this.#offset; piece = pieces[this.#index]) {
      this.#index++;
      this.#offset = 0;
      done?.(piece);
    }
  }

  #takeOfPiece(maxLength: number): Uint8Array {
    const piece = this.#piece();
    const part = piece.subarray(this.#offset, Math.min(piece.length, this.#offset + maxLength));
    this.#offset += part.length;
    this.position += part.length;
    return part;
  }

  /** Returns the buffer that holds the next byte. */
  #piece(): Uint8Array {
    this.releaseConsumed();
    const piece = this.#message.pieces[this.#index];
    assert(piece !== undefined, "a response is not truncated");
    return piece;
  }
}
