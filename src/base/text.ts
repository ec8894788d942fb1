/** Decodes user-supplied files into text: detects the encoding and normalizes line endings. */

type Encoding = "utf-8" | "utf-16le" | "utf-16be";

/** Length of the longest signature in BOMS and UNSUPPORTED. */
const HEAD_BYTES = 4;
/** File signatures to reject. Checked before BOMS, because the UTF-32LE mark starts with the UTF-16LE one. */
const UNSUPPORTED: readonly (readonly [start: readonly number[], what: string])[] = [
  [[0xff, 0xfe, 0x00, 0x00], "UTF-32: save it as UTF-8"],
  [[0x00, 0x00, 0xfe, 0xff], "UTF-32: save it as UTF-8"],
  [[0x50, 0x4b, 0x03, 0x04], "a zip archive: unpack it"],
  [[0x28, 0xb5, 0x2f, 0xfd], "compressed with zstd: unpack it"],
  [[0xfd, 0x37, 0x7a, 0x58], "compressed with xz: unpack it"],
  [[0x42, 0x5a, 0x68], "compressed with bzip2: unpack it"],
];
const BOMS: readonly (readonly [mark: readonly number[], encoding: Encoding])[] = [
  [[0xef, 0xbb, 0xbf], "utf-8"],
  [[0xff, 0xfe], "utf-16le"],
  [[0xfe, 0xff], "utf-16be"],
];

/** The input cannot be decoded. The message says what it appears to be and how to fix it. */
export class TextError extends Error {
  override readonly name = "TextError";
  /** Number of complete lines before the error in the most recent chunk; null if the error concerns the whole file. */
  readonly linesBefore: number | null;
  /** The input ends inside a character, so the file was probably truncated. */
  readonly isTruncated: boolean;
  constructor(message: string, linesBefore: number | null, isTruncated = false) {
    super(message);
    this.linesBefore = linesBefore;
    this.isTruncated = isTruncated;
  }
}

/**
 * A streaming decoder for UTF-8 and UTF-16. UTF-16 is detected by its byte-order mark or by the first character, which
 * is ASCII in YAML and JSON (YAML 1.2.2, section 5.2). Strips the mark and converts line endings to "\n". Any other
 * encoding is an error, never a guess.
 */
export class TextReader {
  #encoding: Encoding | null = null;
  /** Bytes of an incomplete character or file signature, kept for the next chunk. */
  #held: Uint8Array = new Uint8Array(0);
  /** The last chunk ended in "\r", which may be the first half of "\r\n". */
  #heldReturn = false;

  /** Decodes the next chunk. Throws `TextError`. */
  read(bytes: Uint8Array): string {
    return this.#read(bytes, false);
  }

  /** Decodes any buffered remainder at the end of the input. Throws `TextError`. */
  end(): string {
    return this.#read(new Uint8Array(0), true);
  }

  #read(piece: Uint8Array, last: boolean): string {
    let bytes = this.#held.length === 0 ? piece : concat(this.#held, piece);
    if (this.#encoding === null) {
      if (bytes.length < HEAD_BYTES && !last) {
        this.#held = bytes.slice();
        return "";
      }
      const { encoding, markBytes } = readHead(bytes);
      this.#encoding = encoding;
      bytes = bytes.subarray(markBytes);
    }
    const whole = last ? bytes.length : wholeCharacters(bytes, this.#encoding);
    this.#held = bytes.slice(whole);
    return this.#endLines(decode(bytes.subarray(0, whole), this.#encoding, last), last);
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

function readHead(bytes: Uint8Array): { readonly encoding: Encoding; readonly markBytes: number } {
  const starts = ([start]: readonly [readonly number[], string]): boolean =>
    start.every((byte, i) => bytes[i] === byte);
  const other = UNSUPPORTED.find(starts);
  if (other !== undefined) throw new TextError(other[1], null);
  const marked = BOMS.find(starts);
  if (marked !== undefined) return { encoding: marked[1], markBytes: marked[0].length };
  const [first, second] = bytes;
  if (second === 0 && first !== 0) return { encoding: "utf-16le", markBytes: 0 };
  return { encoding: first === 0 && second !== undefined && second !== 0 ? "utf-16be" : "utf-8", markBytes: 0 };
}

/** Length of the prefix that consists of complete characters. At most three bytes remain. */
function wholeCharacters(bytes: Uint8Array, encoding: Encoding): number {
  const { length } = bytes;
  if (encoding !== "utf-8") {
    const even = length - (length % 2);
    const high = bytes[encoding === "utf-16le" ? even - 1 : even - 2] ?? 0;
    return high >= 0xd8 && high <= 0xdb ? even - 2 : even;
  }
  for (let back = 1; back <= 3 && back <= length; back++) {
    const byte = bytes[length - back] as number;
    if (byte < 0x80) break;
    if (byte >= 0xc0) return back < (byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : 2) ? length - back : length;
  }
  return length;
}

function decode(bytes: Uint8Array, encoding: Encoding, last: boolean): string {
  try {
    return new TextDecoder(encoding, { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch {
    if (last && wholeCharacters(bytes, encoding) === 0)
      throw new TextError("ends in the middle of a character", null, true);
    if (encoding !== "utf-8") throw new TextError("invalid UTF-16: save it as UTF-8", null);
    const at = firstWrongByte(bytes);
    const byte = bytes[at] as number;
    const character = new TextDecoder("windows-1252").decode(bytes.subarray(at, at + 1));
    const known = /\p{Cc}/u.test(character) ? "" : ` ("${character}" in Windows-1252)`;
    throw new TextError(
      `byte 0x${byte.toString(16).toUpperCase()}${known} is not valid UTF-8: save the file as UTF-8`,
      bytes.subarray(0, at).reduce((lines, each) => (each === 0x0a ? lines + 1 : lines), 0),
    );
  }
}

/** Finds the first invalid byte by re-encoding a lenient decode, which has U+FFFD (EF BF BD) in its place. */
function firstWrongByte(bytes: Uint8Array): number {
  const tolerated = new TextEncoder().encode(new TextDecoder("utf-8", { ignoreBOM: true }).decode(bytes));
  const at = bytes.findIndex((byte, i) => byte !== tolerated[i]);
  if (bytes[at - 1] === 0xef) return at - 1;
  return bytes[at - 2] === 0xef && bytes[at - 1] === 0xbf ? at - 2 : at;
}

function concat(a: Uint8Array, b: Uint8Array): Uint8Array {
  const both = new Uint8Array(a.length + b.length);
  both.set(a);
  both.set(b, a.length);
  return both;
}
