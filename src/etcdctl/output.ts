/** Collects the many small pieces of a response's text into few writes. */
import { ESCAPE_GROWTH, writeHex, writeQuoted } from "./quote.ts";

/** Most responses of a watch are short, so the chunks begin small, and double up to this size. */
const CHUNK_MAX_BYTES = 256 * 1024;
const CHUNK_MIN_BYTES = 1024;
/** The most bytes that UTF-8 has for one unit of a string. */
const UTF8_GROWTH = 3;

/** Passes all that `fill` adds to `write`, in chunks that are not used again. */
export function writeOutput(write: (chunk: Uint8Array) => void, fill: (output: Output) => void): void {
  const output = new Output(write);
  fill(output);
  output.flush();
}

export class Output {
  readonly #write: (chunk: Uint8Array) => void;
  #chunk = Buffer.allocUnsafe(CHUNK_MIN_BYTES);
  #view = viewOf(this.#chunk);
  #end = 0;

  constructor(write: (chunk: Uint8Array) => void) {
    this.#write = write;
  }

  /** For short texts, which a loop copies faster than a call into Node would. */
  text(text: string): this {
    this.#reserve(UTF8_GROWTH * text.length);
    const chunk = this.#chunk;
    const start = this.#end;
    let bits = 0;
    for (let i = 0; i < text.length; i++) {
      const unit = text.charCodeAt(i);
      chunk[start + i] = unit;
      bits |= unit;
    }
    this.#end += bits < 0x80 ? text.length : chunk.write(text, start);
    return this;
  }

  /** Adds a key or value as it is, or with `isHex` each byte as \xNN. */
  bytes(bytes: Uint8Array, isHex = false): this {
    this.#reserve((isHex ? ESCAPE_GROWTH : 1) * bytes.length);
    if (isHex) this.#end = writeHex(bytes, this.#view, this.#end);
    else {
      this.#chunk.set(bytes, this.#end);
      this.#end += bytes.length;
    }
    return this;
  }

  /** Adds `goQuoted(bytes)`. */
  quoted(bytes: Uint8Array): this {
    this.#reserve(ESCAPE_GROWTH * (bytes.length + 1));
    this.#end = writeQuoted(bytes, this.#view, this.#end);
    return this;
  }

  /** Nothing may be added afterwards. */
  flush(): void {
    if (this.#end > 0) this.#write(this.#chunk.subarray(0, this.#end));
  }

  #reserve(bytes: number): void {
    if (this.#end + bytes <= this.#chunk.length) return;
    this.flush();
    this.#chunk = Buffer.allocUnsafe(bytes + Math.min(CHUNK_MAX_BYTES, 2 * this.#chunk.length));
    this.#view = viewOf(this.#chunk);
    this.#end = 0;
  }
}

function viewOf({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, length);
}
