/** Escapes keys and values as Go does. A range may have megabytes of them, so this works on bytes and from tables. */
import { encodeLosslessly } from "./raw-bytes.ts";

const QUOTE = 0x22;
/** The most bytes that an escape has for each byte that it stands for, as in \xff. */
export const ESCAPE_GROWTH = 4;
const NAMED_ESCAPES: Readonly<Record<string, string>> = {
  "\x07": "\\a",
  "\b": "\\b",
  "\f": "\\f",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
  "\v": "\\v",
  '"': '\\"',
  "\\": "\\\\",
};
/** By the length of a UTF-8 sequence, the least code point that needs it. */
const LEAST_CODE_POINTS: readonly number[] = [0, 0, 0x80, 0x800, 0x10000];
const CODE_POINTS = 0x110000;

/** The text of each byte as a little-endian word, so that one store writes it. */
const HEX_WORDS = Uint32Array.from({ length: 256 }, (_, byte) => wordOf(escapeOf("x", byte, 2)));
const QUOTED_TEXTS = Array.from({ length: 256 }, (_, byte) => {
  const character = String.fromCharCode(byte);
  return NAMED_ESCAPES[character] ?? (character >= " " && character <= "~" ? character : escapeOf("x", byte, 2));
});
const QUOTED_WORDS = Uint32Array.from(QUOTED_TEXTS, wordOf);
const QUOTED_LENGTHS = Uint8Array.from(QUOTED_TEXTS, ({ length }) => length);
/** By code point: 1 if it is printable, -1 if not, and 0 until it is first seen. */
const printability = new Int8Array(CODE_POINTS);

/** Quotes like Go's `%q`: printable characters as they are, and escapes for the rest, including invalid UTF-8. */
export function goQuoted(value: string | Uint8Array): string {
  const bytes = typeof value === "string" ? encodeLosslessly(value) : value;
  const quoted = Buffer.from(new ArrayBuffer(ESCAPE_GROWTH * (bytes.length + 1)));
  return quoted.toString("utf8", 0, writeQuoted(bytes, new DataView(quoted.buffer), 0));
}

/** Writes `goQuoted` at `start`, and returns its end. It needs room for the escapes of one more byte than it has. */
export function writeQuoted(bytes: Uint8Array, target: DataView, start: number): number {
  let end = start;
  target.setUint8(end++, QUOTE);
  for (let i = 0; i < bytes.length;) {
    const lead = bytes[i] as number;
    const length = lead < 0xc0 || lead >= 0xf8 ? 1 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
    const code = length === 1 ? -1 : codePointAt(bytes, i, length);
    if (code < 0) {
      target.setUint32(end, QUOTED_WORDS[lead] as number, true);
      end += QUOTED_LENGTHS[lead] as number;
      i++;
    } else if (isPrintable(code)) for (const next = i + length; i < next;) target.setUint8(end++, bytes[i++] as number);
    else {
      const text = code > 0xffff ? escapeOf("U", code, 8) : escapeOf("u", code, 4);
      for (let at = 0; at < text.length; at++) target.setUint8(end++, text.charCodeAt(at));
      i += length;
    }
  }
  target.setUint8(end++, QUOTE);
  return end;
}

/** Writes each byte as \xNN from `start` on, and returns the end. */
export function writeHex(bytes: Uint8Array, target: DataView, start: number): number {
  for (let i = 0; i < bytes.length; i++)
    target.setUint32(start + ESCAPE_GROWTH * i, HEX_WORDS[bytes[i] as number] as number, true);
  return start + ESCAPE_GROWTH * bytes.length;
}

/** Decodes the sequence of `length` bytes at `start`. Returns -1 if it is not valid UTF-8. */
function codePointAt(bytes: Uint8Array, start: number, length: number): number {
  if (start + length > bytes.length) return -1;
  let code = (bytes[start] as number) & (0x7f >> length);
  for (let i = start + 1; i < start + length; i++) {
    const byte = bytes[i] as number;
    if (byte >> 6 !== 0b10) return -1;
    code = (code << 6) | (byte & 0x3f);
  }
  const isSurrogate = code >= 0xd800 && code <= 0xdfff;
  return isSurrogate || code < (LEAST_CODE_POINTS[length] as number) || code >= CODE_POINTS ? -1 : code;
}

function isPrintable(code: number): boolean {
  printability[code] ||= /[\p{C}\p{Z}]/u.test(String.fromCodePoint(code)) ? -1 : 1;
  return printability[code] === 1;
}

function escapeOf(letter: string, code: number, digits: number): string {
  return `\\${letter}${code.toString(16).padStart(digits, "0")}`;
}

function wordOf(text: string): number {
  return Array.from(text).reduceRight((word, character) => word * 256 + character.charCodeAt(0), 0);
}
