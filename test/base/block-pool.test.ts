/** `BlockPool` keeps a limited amount of memory, for a limited time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { BLOCK_BYTES, BlockPool, SPARE_MS } from "../../src/base/block-pool.ts";
import { ManualClock } from "../support/manual-clock.ts";

/** A pool with room for four blocks, to which `count` were given back. */
function poolWith(count: number) {
  const clock = new ManualClock();
  const pool = new BlockPool();
  pool.open(4 * BLOCK_BYTES, clock);
  const blocks = Array.from({ length: count }, () => pool.take(1));
  for (const block of blocks) pool.give(block);
  return { clock, pool, blocks, kept: () => blocks.filter(({ byteLength }) => byteLength > 0).length };
}

test("blocks beyond the limit are freed at once, and the others are reused once each", () => {
  const { pool, blocks, kept } = poolWith(6);
  assert.equal(kept(), 4);
  const reused = Array.from({ length: 5 }, () => blocks.indexOf(pool.take(1)));
  assert.deepEqual(reused, [3, 2, 1, 0, -1]);
});

test("a block grows for a large chunk and shrinks again, but a huge one is not kept", () => {
  const { pool, blocks } = poolWith(1);
  for (const bytes of [2 * BLOCK_BYTES, BLOCK_BYTES]) {
    const block = pool.take(bytes);
    assert.ok(block === blocks[0] && block.byteLength === bytes);
    pool.give(block);
  }
  const huge = pool.take(4 * BLOCK_BYTES);
  assert.ok(pool.take(1) === blocks[0]);
  pool.give(huge);
  assert.equal(huge.byteLength, 0);
});

test("an idle pool frees its blocks one at a time, and then has no timer", () => {
  const { clock, kept } = poolWith(4);
  clock.advance(SPARE_MS - 1);
  for (const left of [4, 3, 2, 1, 0]) {
    assert.equal(kept(), left);
    clock.advance(1);
  }
  assert.equal(clock.hasTimers, false);
});

test("a light load keeps only what it uses, and a block in use never expires", () => {
  const { clock, pool, kept } = poolWith(4);
  for (let i = 0; i < 10; i++) {
    clock.advance(SPARE_MS / 3);
    pool.give(pool.take(1));
  }
  assert.equal(kept(), 1);
  pool.take(1);
  clock.advance(2 * SPARE_MS);
  assert.equal(kept(), 1);
});

test("a closed pool keeps neither blocks nor a timer", () => {
  const { clock, pool, kept } = poolWith(4);
  const inUse = pool.take(1);
  pool.close();
  assert.equal(kept(), 1);
  pool.give(inUse);
  assert.equal(kept(), 0);
  assert.equal(clock.hasTimers, false);
});
