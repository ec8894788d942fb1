/** The helpers for byte strings. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { prefixEnd } from "../../src/base/bytes.ts";

test("a prefix ends before the next key that does not have it", () => {
  const ends: [number[], number[]][] = [
    [[97], [98]],
    [[97, 255], [98]],
    [[255, 255], [0]],
    [[], [0]],
  ];
  for (const [prefix, end] of ends) assert.deepEqual(prefixEnd(new Uint8Array(prefix)), new Uint8Array(end));
});

test("prefixEnd does not modify a Buffer that it is given", () => {
  const prefix = Buffer.from("a");
  prefixEnd(prefix);
  assert.equal(prefix.toString(), "a");
});
