/**
 * Reads the size of the test's own heap.
 * Needs its own process, because the timers of other tests would change that size.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SHARED_BLOCKS } from "../../../src/base/block-pool.ts";
import { SHARED_POOL } from "../../../src/base/buffer-pool.ts";
import { serveHeap } from "../../../src/etcd/server/heap.ts";
import type { Http1Request, Http1Response } from "../../../src/grpc/http1.ts";
import { ManualClock } from "../../support/manual-clock.ts";

const MIB = 1024 ** 2;

function get(query: string): Http1Response {
  return serveHeap({ query: new URLSearchParams(query) } as Http1Request);
}

function liveMib(): number {
  return Number(/^# HeapAlloc = (\d+)$/m.exec(get("gc=1&debug=1").body as string)?.[1]) / MIB;
}

test("the heap's size counts live objects and buffers, but neither garbage nor spare buffers", () => {
  SHARED_BLOCKS.open(64 * MIB, new ManualClock());
  const held: unknown[] = [];
  const before = liveMib();
  const growthAfter = (change: () => unknown): number => {
    change();
    return Math.abs(Math.round(liveMib() - before));
  };
  const growths = [
    () => held.push(new Uint8Array(16 * MIB)),
    () => held.push(new Array(MIB).fill(0.5)),
    () => SHARED_POOL.give(SHARED_POOL.take(4 * MIB)),
    () => SHARED_BLOCKS.give(SHARED_BLOCKS.take(4 * MIB)),
    () => held.fill(null),
  ].map(growthAfter);
  assert.deepEqual(growths, [16, 24, 24, 24, 0]);
});

test("a request for a heap profile in pprof's format is refused", () => {
  assert.equal(get("gc=1").status, 400);
});
