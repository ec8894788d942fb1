/**
 * The bbolt reader on damaged and crafted files: it throws only `BoltError`, and its work is bounded by the file's
 * size.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { BoltError, BoltReader } from "../../../src/etcd/bolt/read.ts";
import { PAGE_BYTES } from "../../../src/etcd/bolt/tree.ts";
import fc from "../../support/fast-check.ts";
import { contentsOf, fileOf } from "./files.ts";

const rowsOf = (count: number, keyBytes: number, valueBytes: number) =>
  Array.from({ length: count }, (_, i) => ({ key: Buffer.alloc(keyBytes, i + 1), value: Buffer.alloc(valueBytes) }));

/** Reads bucket `key` to its end or to a `BoltError`, and asserts limits on the bytes read and returned. */
async function readBounded(file: Buffer): Promise<void> {
  let [readBytes, returnedBytes] = [0, 0];
  const read = async (offset: number, length: number): Promise<Uint8Array> => {
    readBytes += length;
    // The factor allows for two trees (the root and the bucket), and for rereading the first page of an overflow run.
    assert.ok(readBytes <= 8 * file.length, "reads are bounded by the file's size");
    return file.subarray(offset, offset + length);
  };
  try {
    let last: Uint8Array = new Uint8Array(0);
    for await (const rows of (await BoltReader.open({ bytes: file.length, read }))?.rows("key") ?? []) {
      for (const { key, value } of rows) {
        assert.ok(Buffer.compare(last, key) < 0, "keys ascend");
        last = key;
        returnedBytes += key.length + value.length;
      }
    }
  } catch (error) {
    if (!(error instanceof BoltError)) throw error;
  }
  assert.ok(returnedBytes <= file.length, "no more is returned than the file holds");
}

test("random corruption of page headers and elements causes only BoltError and bounded work", async () => {
  const whole = await fileOf({ key: [...rowsOf(24, 900, 700), { key: Buffer.of(255), value: Buffer.alloc(20_000) }] });
  const pages = whole.length / PAGE_BYTES;
  const word = fc.oneof(fc.nat(pages + 1), fc.nat(PAGE_BYTES), fc.constantFrom(0x7fff, 0xffff));
  const damage = fc.tuple(fc.nat(pages - 1), fc.nat(47), word);
  await fc.assert(
    fc.property(fc.array(damage, { minLength: 1, maxLength: 6 }), async (damages) => {
      const file = Buffer.from(whole);
      for (const [page, wordIndex, value] of damages) file.writeUInt16LE(value, page * PAGE_BYTES + 2 * wordIndex);
      await readBounded(file);
    }),
    { numRuns: 1000 },
  );
});

test("a branch whose children all point to one huge empty leaf is rejected", async () => {
  const file = await fileOf({ key: rowsOf(100, 1, 3000) });
  const branch = 102 * PAGE_BYTES;
  assert.deepEqual([file.readUInt16LE(branch + 8), file.readUInt16LE(branch + 10)], [1, 100]);
  for (let child = 0; child < 100; child++) file.writeUInt32LE(2, branch + 16 + 16 * child + 8);
  file.writeUInt16LE(0, 2 * PAGE_BYTES + 10);
  file.writeUInt32LE(99, 2 * PAGE_BYTES + 12);
  await readBounded(file);
  await assert.rejects(contentsOf(file), /has a cycle/);
  file.writeUInt16LE(0, branch + 10);
  await assert.rejects(contentsOf(file), /no children/);
});

test("a leaf with overlapping values is rejected", async () => {
  const file = await fileOf({ key: rowsOf(100, 1, 0) });
  for (let row = 0; row < 100; row++) file.writeUInt32LE(2000, 2 * PAGE_BYTES + 16 + 16 * row + 12);
  await assert.rejects(contentsOf(file), /overlap/);
});
