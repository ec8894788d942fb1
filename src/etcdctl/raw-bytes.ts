/**
 * Carries bytes that are not UTF-8 through the strings of a command line, since keys and values may be any bytes. Each
 * such byte becomes a lone surrogate from U+DC80 to U+DCFF, which no valid text contains.
 */
import { isUtf8 } from "node:buffer";
import { badArguments } from "./errors.ts";

const SURROGATE_BASE = 0xdc00;
const RAW_BYTE = /([\udc80-\udcff])/u;

export function characterOfByte(byte: number): string {
  return String.fromCharCode(byte < 0x80 ? byte : SURROGATE_BASE + byte);
}

export function decodeLosslessly(bytes: Buffer): string {
  return isUtf8(bytes) ? bytes.toString() : Array.from(bytes, characterOfByte).join("");
}

export function encodeLosslessly(text: string): Buffer {
  // Splitting at a captured pattern puts the matches at the odd positions.
  const parts = text.split(RAW_BYTE);
  return Buffer.concat(
    parts.map((part, i) => (i % 2 === 0 ? Buffer.from(part) : Buffer.of(part.charCodeAt(0) - SURROGATE_BASE))),
  );
}

/** Refuses raw bytes where only text can be passed on. The error does not quote them, as they may be a password. */
export function requireUtf8(texts: readonly string[], what: string): void {
  if (texts.some((text) => RAW_BYTE.test(text))) throw badArguments(`${what} is not UTF-8`);
}
