/**
 * Checks written trees against the invariants of bbolt's consistency check and rebalancing, at sizes where a level
 * splits.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { PAGE_BYTES, PageSequence, TreeWriter } from "../../../src/etcd/bolt/tree.ts";
import { slowTest } from "../../support/effort.ts";
import fc from "../../support/fast-check.ts";

const BRANCH = 1;
const LEAF = 2;

/** Keys of the given lengths, ascending. */
function keysOf(lengths: readonly number[]): Buffer[] {
  return lengths.map((length, i) => {
    const key = Buffer.alloc(length);
    key.writeUInt32BE(i);
    return key;
  });
}

/** Writes a tree with one leaf per key, walks it independently of the product's reader, and returns its height. */
function checkedHeight(keys: readonly Buffer[]): number {
  const pages = new PageSequence(true);
  const tree = new TreeWriter(pages);
  const value = new Uint8Array(PAGE_BYTES / 2);
  for (const key of keys) tree.add(Buffer.concat([key, value]), key.length);
  const root = tree.finish();
  const file = Buffer.concat(pages.take());
  assert.equal(file.length, (pages.count - 2) * PAGE_BYTES);
  const unreached = new Map<number, Buffer>();
  for (let at = 0, end = 0; at < file.length; at = end) {
    end = at + (1 + file.readUInt32LE(at + 12)) * PAGE_BYTES;
    unreached.set(2 + at / PAGE_BYTES, file.subarray(at, end));
  }
  let seen = 0;
  const walk = (number: number): number => {
    const page = unreached.get(number);
    assert.ok(page !== undefined && unreached.delete(number), "each page is referenced once");
    assert.equal(page.readUInt32LE(0), number);
    assert.equal((1 + page.readUInt32LE(12)) * PAGE_BYTES, page.length);
    const [kind, count] = [page.readUInt16LE(8), page.readUInt16LE(10)];
    assert.ok(kind === BRANCH || kind === LEAF);
    if (count < (kind === BRANCH ? 2 : Math.min(1, keys.length)))
      assert.fail(`${keys.length} leaves: page ${number} of kind ${kind} has ${count} elements`);
    const heights = new Set<number>();
    for (let at = 16; at < 16 + 16 * count; at += 16) {
      const field = kind === BRANCH ? at : at + 4;
      const start = at + page.readUInt32LE(field);
      const key = page.subarray(start, start + page.readUInt32LE(field + 4));
      assert.ok(keys[seen]?.equals(key), "keys ascend, and a branch lists each child under its first key");
      if (kind === BRANCH) heights.add(walk(page.readUInt32LE(at + 8)));
      else seen++;
    }
    assert.ok(heights.size <= 1, "all leaves are at one depth");
    return 1 + Math.max(0, ...heights);
  };
  const height = walk(root);
  assert.deepEqual([seen, unreached.size], [keys.length, 0], "every row and page is reachable");
  return height;
}

function heightsFor(from: number, to: number, keyBytes: number): number[] {
  const keys = keysOf(Array(to).fill(keyBytes));
  const heights = new Set<number>();
  for (let count = from; count <= to; count++) heights.add(checkedHeight(keys.slice(0, count)));
  return [...heights];
}

test("trees of every size up to six levels are valid, with four children per branch", () => {
  assert.deepEqual(heightsFor(0, 125, 1000), [1, 2, 3, 4, 5, 6]);
});

slowTest("trees of revision keys (123 per branch) are valid around the splits of the second and third level", () => {
  assert.deepEqual(heightsFor(120, 127, 17), [2, 3]);
  assert.deepEqual(heightsFor(243, 249, 17), [3]);
  assert.deepEqual(heightsFor(122 * 123, 122 * 123 + 3, 17), [3, 4]);
});

test("trees are valid for any key length, including keys too long to share a page", async () => {
  const length = fc.oneof(fc.integer({ min: 4, max: 1500 }), fc.constantFrom(2023, 2024, 2025, 4064, 4065, 9000));
  await fc.assert(fc.property(fc.array(length, { maxLength: 60 }), (lengths) => void checkedHeight(keysOf(lengths))));
});
