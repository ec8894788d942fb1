/** The DER reader and writer. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CodecError } from "../../src/base/codec.ts";
import { readDer, writeDer } from "../../src/base/der.ts";

test("values round-trip with short and long length encodings", () => {
  for (const length of [0, 1, 127, 128, 255, 256, 70_000]) {
    const content = new Uint8Array(length).fill(7);
    const [value, next] = readDer(
      Buffer.concat([writeDer(4, content.subarray(0, length >> 1), content.subarray(length >> 1)), writeDer(5)]),
    );
    assert.equal(value?.tag, 4);
    assert.equal(Buffer.compare(value.content, content), 0);
    assert.deepEqual([next?.tag, next?.content.length], [5, 0]);
  }
  assert.deepEqual(Buffer.from(writeDer(4, new Uint8Array(200))).subarray(0, 3), Buffer.of(4, 0x81, 200));
});

test("truncated values are rejected", () => {
  for (const cut of [[4], [4, 2, 1], [4, 0x82, 1], [4, 0x84, 0xff, 0xff, 0xff, 0xff], [4, 0xff]])
    assert.throws(() => readDer(Uint8Array.from(cut)), CodecError, String(cut));
});
