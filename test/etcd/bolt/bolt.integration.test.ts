/** Round trips through the bbolt writer and reader. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeMeta } from "../../../src/etcd/bolt/format.ts";
import { BoltError } from "../../../src/etcd/bolt/read.ts";
import fc from "../../support/fast-check.ts";
import { contentsOf, fileOf, open } from "./files.ts";

test("the meta page checksum matches bbolt's", () => {
  const meta = Buffer.from(encodeMeta({ pageBytes: 4096, root: 4, pages: 5, transaction: 2n }));
  assert.equal(meta.subarray(56).readBigUInt64LE().toString(16), "297699d171b17580");
});

test("rows of any size are read back as written", async () => {
  const row = fc.record(
    {
      key: fc.uint8Array({ minLength: 1, maxLength: 40 }),
      value: fc.oneof(
        fc.uint8Array({ maxLength: 60 }),
        fc.integer({ min: 0, max: 20_000 }).map((n) => new Uint8Array(n)),
      ),
    },
    { noNullPrototype: true },
  );
  const bucket = fc
    .uniqueArray(row, { selector: ({ key }) => key.join(), maxLength: 400 })
    .map((rows) => rows.sort((a, b) => Buffer.compare(a.key, b.key)));
  const contents = fc.dictionary(fc.stringMatching(/^[a-z_]{1,12}$/), bucket, { maxKeys: 4, noNullPrototype: true });
  await fc.assert(
    fc.property(contents, fc.integer({ min: 1, max: 50 }), async (written, sliceRows) => {
      const read = await contentsOf(await fileOf(written, sliceRows));
      const expected = Object.entries(written).sort(([a], [b]) => (a < b ? -1 : 1));
      assert.deepEqual(read, Object.fromEntries(expected));
    }),
    { numRuns: 60 },
  );
});

test("a three-level tree is read back as written", async () => {
  const rows = Array.from({ length: 40_000 }, (_, i) => {
    const key = Buffer.alloc(17);
    key.writeUInt32BE(i);
    return { key: Uint8Array.from(key), value: new Uint8Array(80).fill(i % 251) };
  });
  const bytes = await fileOf({ key: rows }, 500);
  assert.deepEqual((await contentsOf(bytes))["key"], rows);
});

test("a truncated file throws BoltError, a foreign file is not opened, and one torn meta page is tolerated", async () => {
  const rows = Array.from({ length: 300 }, (_, i) => ({
    key: Uint8Array.of(1, i >> 8, i & 255),
    value: new Uint8Array(50),
  }));
  const bytes = await fileOf({ key: rows });
  await assert.rejects(
    contentsOf(bytes.subarray(0, bytes.length - 4096)),
    (error: Error) => error instanceof BoltError && /^truncated/.test(error.message),
  );
  assert.equal(await open(Buffer.alloc(8192)), null);
  // If the first meta page is torn, the reader uses the second.
  const torn = Buffer.from(bytes);
  torn.fill(0, 0, 512);
  assert.equal((await contentsOf(torn))["key"]?.length, 300);
});
