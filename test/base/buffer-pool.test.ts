/** `BufferPool` reuses only buffers that were given back, and keeps a limited number of them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { BlockMemory } from "../../src/base/block-memory.ts";
import { BufferPool } from "../../src/base/buffer-pool.ts";

const KIB = 1024;

test("a buffer is reused once, for a request of its size class", () => {
  const pool = new BufferPool(1024 * KIB);
  const first = pool.take(100 * KIB);
  assert.notEqual(pool.take(100 * KIB).buffer, first.buffer);
  pool.give(first);
  assert.notEqual(pool.take(128 * KIB + 1).buffer, first.buffer);
  const again = pool.take(128 * KIB);
  assert.ok(again.buffer === first.buffer && again.length === 128 * KIB);
  assert.notEqual(pool.take(128 * KIB).buffer, first.buffer);
});

test("the free buffers stay within the limit", () => {
  const pool = new BufferPool(256 * KIB);
  const takeAll = (): Uint8Array[] => [...Array.from({ length: 11 }, () => pool.take(64 * KIB)), pool.take(512 * KIB)];
  const given = takeAll();
  for (const bytes of given) pool.give(bytes);
  const reused = takeAll().filter(({ buffer }) => given.some((bytes) => bytes.buffer === buffer));
  assert.ok(reused.length > 0 && reused.reduce((sum, { length }) => sum + length, 0) <= 256 * KIB);
});

test("a response's chunk is reused only after its release, and once if it is released twice", () => {
  const memory = new BlockMemory();
  const [sent, unsent] = [memory.take(64 * KIB), memory.take(64 * KIB)];
  memory.done(sent);
  memory.done(sent);
  const later = Array.from({ length: 3 }, () => new BlockMemory().take(64 * KIB).buffer);
  assert.deepEqual(
    [sent, unsent].map(({ buffer }) => later.filter((other) => other === buffer).length),
    [1, 0],
  );
});
