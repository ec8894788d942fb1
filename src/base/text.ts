/** Decodes user-supplied files into text, and normalizes their line endings. */
import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";

/** Enough for a byte-order mark and the character after it. */
const HEAD_BYTES = 4;
const NOT_TEXT = "not UTF-8 text: save it as UTF-8";

/** The input cannot be decoded. */
export class TextError extends Error {
  override readonly name = "TextError";
  /** The input ends inside a character, so the file may have been truncated. */
  readonly isTruncated: boolean;
  constructor(message: string, isTruncated = false) {
    super(message);
    this.isTruncated = isTruncated;
  }
}

/** A streaming decoder for UTF-8, and for UTF-16 with a byte-order mark. It drops the mark, and ends lines in "\n". */
export class TextReader {
  #decoder: InstanceType<typeof TextDecoder> | null = null;
  /** The first bytes, until there are enough of them to choose the decoder. */
  #head: Uint8Array = new Uint8Array(0);
  /** The last chunk ended in "\r", which may be the first half of "\r\n". */
  #heldReturn = false;

  /** Decodes the next chunk. Throws `TextError`. */
  read(bytes: Uint8Array): string {
    return this.#endLines(this.#decode(bytes, false), false);
  }

  /** Decodes any buffered remainder at the end of the input. Throws `TextError`. */
  end(): string {
    return this.#endLines(this.#decode(new Uint8Array(0), true), true);
  }

  #decode(bytes: Uint8Array, last: boolean): string {
    if (this.#decoder !== null) {
      try {
        return this.#decoder.decode(bytes, { stream: !last });
      } catch {
        throw new TextError(NOT_TEXT, last);
      }
    }
    const head = this.#head.length === 0 ? bytes : Buffer.concat([this.#head, bytes]);
    if (head.length < HEAD_BYTES && !last) {
      this.#head = Uint8Array.from(head);
      return "";
    }
    this.#decoder = new TextDecoder(getBOMEncoding(head) ?? "utf-8", { fatal: true });
    const text = this.#decode(head, last);
    // The decoder accepts UTF-32, and UTF-16 without a mark, as text that is full of NUL characters.
    if (text.slice(0, 2).includes("\0")) throw new TextError(NOT_TEXT);
    return text;
  }

  #endLines(decoded: string, last: boolean): string {
    const text = this.#heldReturn ? `\r${decoded}` : decoded;
    this.#heldReturn = !last && text.endsWith("\r");
    return text.includes("\r") ? text.slice(0, this.#heldReturn ? -1 : undefined).replace(/\r\n?/g, "\n") : text;
  }
}

/** Decodes a whole file with `TextReader`. Throws `TextError`. */
export function readText(bytes: Uint8Array): string {
  const reader = new TextReader();
  return reader.read(bytes) + reader.end();
}
