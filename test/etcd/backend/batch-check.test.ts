/** `BatchCheck` accepts exactly the buffers whose values all have their checksums. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "node:zlib";
import { Prng } from "../../../src/base/prng.ts";
import { BatchCheck } from "../../../src/etcd/backend/lmdb/batch-check.ts";
import fc from "../../support/fast-check.ts";

const length = fc.oneof(fc.nat(40), fc.nat(2100), fc.constantFrom(2047, 2048));
/** Values with the number of other bytes before each. */
const layout = fc.array(fc.record({ gap: fc.oneof(fc.nat(3), fc.nat(100)), length }), { minLength: 1, maxLength: 12 });

test("a flipped bit is detected in any value, and ignored between values", async () => {
  await fc.assert(
    fc.property(layout, fc.nat(), (parts, seed) => {
      const prng = new Prng(seed);
      const bytes = Uint8Array.from({ length: parts.reduce((sum, { gap, length }) => sum + gap + length, 1) }, () =>
        prng.below(256),
      );
      let end = 0;
      const values = parts.map(({ gap, length }) => {
        end += gap + length;
        return { at: end - length, length, checksum: crc32(bytes.subarray(end - length, end)) };
      });
      const isIntact = (): boolean => {
        const check = new BatchCheck();
        for (const { at, length, checksum } of values) check.add(bytes, at, length, checksum);
        return check.isIntact(bytes);
      };
      assert.ok(isIntact());
      const flipped = prng.below(bytes.length);
      bytes[flipped] = (bytes[flipped] as number) ^ (1 << prng.below(8));
      assert.equal(isIntact(), !values.some(({ at, length }) => at <= flipped && flipped < at + length));
    }),
  );
});

test("two swapped values of equal length are detected", () => {
  const bytes = Buffer.from("first.other.");
  const check = new BatchCheck();
  check.add(bytes, 0, 5, crc32("other"));
  check.add(bytes, 6, 5, crc32("first"));
  assert.equal(check.isIntact(bytes), false);
});
