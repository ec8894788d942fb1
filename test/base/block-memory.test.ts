/** Allocation and incremental freeing in `BlockMemory`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { BlockMemory } from "../../src/base/block-memory.ts";

const MIB = 1024 * 1024;

test("chunks do not overlap and have the requested length", () => {
  const memory = new BlockMemory();
  const lengths = [0, 1, MIB, MIB, MIB, 2 * MIB, MIB, 3 * MIB, 10 * MIB, 7, 0];
  const pieces = lengths.map((length, i) => {
    const piece = memory.take(length);
    assert.equal(piece.length, length);
    return piece.fill(i);
  });
  for (const [i, piece] of pieces.entries()) assert.ok(piece.every((byte) => byte === i));
});

test("blocks are freed as their chunks are released, and never earlier", () => {
  const memory = new BlockMemory();
  // Every seventh chunk is empty.
  const pieces = Array.from({ length: 100 }, (_, i) => memory.take(i % 7 === 3 ? 0 : 300_000));
  const lengths = pieces.map(({ length }) => length);
  const isLive = (piece: Uint8Array): boolean => piece.length === lengths[pieces.indexOf(piece)];
  for (const [i, piece] of pieces.entries()) {
    assert.ok(pieces.slice(i).every(isLive), `${i}`);
    memory.done(piece);
  }
  const [fromHeap, inBlocks] = [false, true].map((isBlock) =>
    pieces.filter(({ buffer }) => buffer instanceof ArrayBuffer && buffer.resizable === isBlock),
  ) as [Uint8Array[], Uint8Array[]];
  const gone = inBlocks.filter(({ buffer }) => buffer.byteLength === 0);
  assert.ok(fromHeap.length > 0 && fromHeap.length <= 7, `${fromHeap.length}`);
  assert.equal(gone.length + fromHeap.length, pieces.length);
  assert.ok(fromHeap.every(isLive));
});

test("a buffer of another response, or a chunk that is released again, frees nothing", () => {
  const memory = new BlockMemory();
  const sent = memory.take(3 * MIB);
  const unsent = memory.take(3 * MIB);
  const other = new BlockMemory();
  const foreign = other.take(3 * MIB);
  for (const chunk of [sent, foreign, sent, new Uint8Array(1)]) memory.done(chunk);
  assert.deepEqual([sent.length, unsent.length, foreign.length], [0, 3 * MIB, 3 * MIB]);
});

test("an unreachable arena is freed one block per turn, and a reachable one is kept", async () => {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  const held = new BlockMemory();
  const [, , kept] = [held.take(2 * MIB), held.take(MIB), held.take(MIB)] as const;
  // The first chunk comes from the heap; the others have a block each.
  const piecesOf = (memory: BlockMemory): Uint8Array[] => Array.from({ length: 12 }, () => memory.take(2 * MIB - 1));
  const pieces = piecesOf(new BlockMemory());
  const liveCount = (): number => pieces.filter(({ length }) => length > 0).length;
  assert.equal(liveCount(), 12);
  for (let turn = 0; liveCount() > 1; turn++) {
    assert.ok(turn < 1_000, "the blocks are eventually freed");
    const before = liveCount();
    collect();
    await new Promise(setImmediate);
    assert.ok(before - liveCount() <= 2, `${before - liveCount()} blocks in one turn`);
  }
  assert.equal(kept.length, MIB);
  held.done(kept);
});
