/** Byte-order marks, line endings and error messages of the text decoder. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readText, TextError, TextReader } from "../../src/base/text.ts";

const bytes = (text: string, encoding: BufferEncoding = "utf8"): Buffer => Buffer.from(text, encoding);
const swapped = (text: string): Buffer => bytes(text, "utf16le").swap16();

/** Includes non-ASCII letters, a character outside the Basic Multilingual Plane, and CRLF line endings. */
const TEXT = "name: grüße\r\nseed: 𝟟\r\n";
const READ = "name: grüße\nseed: 𝟟\n";

const FORMS: Readonly<Record<string, Buffer>> = {
  "UTF-8": bytes(TEXT),
  "UTF-8 with a BOM": bytes(`\ufeff${TEXT}`),
  "UTF-16 with a BOM": bytes(`\ufeff${TEXT}`, "utf16le"),
  "big-endian UTF-16 with a BOM": swapped(`\ufeff${TEXT}`),
  "CR line endings": bytes(TEXT.replaceAll("\r\n", "\r")),
};

test("every supported encoding decodes the same, whole or byte by byte", () => {
  for (const [form, file] of Object.entries(FORMS)) {
    assert.equal(readText(file), READ, form);
    const reader = new TextReader();
    const pieces = Array.from(file, (_, i) => reader.read(file.subarray(i, i + 1)));
    assert.equal(pieces.join("") + reader.end(), READ, `${form}, byte by byte`);
  }
  for (const short of ["", "a", "ü", "\r"]) assert.equal(readText(bytes(short)), short.replace("\r", "\n"));
});

function decodeError(file: Uint8Array): TextError {
  try {
    readText(file);
  } catch (error) {
    assert.ok(error instanceof TextError, String(error));
    return error;
  }
  return assert.fail("expected a TextError");
}

test("any other encoding, and an archive, get one line that asks for UTF-8", () => {
  const ascii = "name: a\n";
  for (const file of [
    bytes("a: 1\nb: schlüssel\n", "latin1"),
    bytes("ü", "latin1"),
    bytes(ascii, "utf16le"),
    swapped(ascii),
    Buffer.from("fffe00006e000000", "hex"),
    Buffer.from("fffe00d86100", "hex"),
    Buffer.from("504b0304140000000800a98c", "hex"),
  ])
    assert.equal(decodeError(file).message, "not UTF-8 text: save it as UTF-8", file.toString("hex"));
});

test("a file truncated inside a character is reported as truncated, not as a legacy code page", () => {
  assert.equal(decodeError(bytes("name: grü").subarray(0, -1)).isTruncated, true);
  assert.equal(decodeError(bytes("\ufeffa𝟟", "utf16le").subarray(0, -2)).isTruncated, true);
  assert.equal(decodeError(bytes("grün", "latin1")).isTruncated, false);
});
