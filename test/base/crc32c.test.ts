/** CRC-32C against published test vectors and a bitwise implementation. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Crc32cOfParts, crc32c } from "../../src/base/crc32c.ts";
import { Prng } from "../../src/base/prng.ts";
import fc from "../support/fast-check.ts";

test("matches the test vectors of RFC 3720, appendix B.4", () => {
  const zeros = new Uint8Array(32);
  const ones = new Uint8Array(32).fill(0xff);
  const ascending = Uint8Array.from({ length: 32 }, (_, index) => index);
  assert.equal(crc32c(zeros), 0x8a9136aa);
  assert.equal(crc32c(ones), 0x62a8ab43);
  assert.equal(crc32c(ascending), 0x46dd794e);
  assert.equal(crc32c(ascending.toReversed()), 0x113fdb5c);
  assert.equal(crc32c(Buffer.from("123456789")), 0xe3069283);
});

test("matches a bitwise implementation for any slice and any split", async () => {
  const bytes = fc.uint8Array({ maxLength: 70 });
  await fc.assert(
    fc.property(bytes, bytes, bytes, (before, middle, after) => {
      const all = Buffer.concat([before, middle, after]);
      const end = before.length + middle.length;
      assert.equal(crc32c(all, 0, before.length, end), bitwise(middle));
      assert.equal(crc32c(middle, crc32c(before)), bitwise(all.subarray(0, end)));
    }),
  );
});

test("a long input has the same checksum at each alignment", () => {
  const all = randomBytes(35_000);
  for (let start = 0; start < 17; start++)
    assert.equal(crc32c(all, crc32c(all, 0, 0, start), start), bitwise(all), `from byte ${start}`);
});

test("the checksum of parts is that of their concatenation, even if each part is overwritten afterwards", () => {
  const all = randomBytes(300_000);
  const parts = new Crc32cOfParts(crc32c(all, 0, 0, 5));
  let at = 5;
  for (const length of [0, 17, 300, 65_536, 1, 65_535, 17, 65_537, 40_000, 40_000, 3]) {
    const part = all.slice(at, at + length);
    parts.add(part);
    part.fill(0);
    at += length;
  }
  assert.equal(parts.value(), bitwise(all.subarray(0, at)));
});

function randomBytes(length: number): Uint8Array {
  const prng = new Prng(1);
  return Uint8Array.from({ length }, () => prng.below(256));
}

function bitwise(bytes: Uint8Array): number {
  let crc = 0xffffffff;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
  }
  return ~crc >>> 0;
}
