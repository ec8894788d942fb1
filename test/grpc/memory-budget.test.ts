/** The memory budget in logical time: what it counts, whom it evicts, and how long producers wait for it. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { STALL_TIMEOUT_MS } from "../../src/base/stall-timeout.ts";
import { sum } from "../../src/base/sum.ts";
import { SILENT } from "../../src/env/trace.ts";
import { UnfinishedReads } from "../../src/etcd/api/unfinished-reads.ts";
import { ErrorCode, Flag, FrameType, PREFACE } from "../../src/grpc/frames.ts";
import type { BodySink, BodySource } from "../../src/grpc/http1.ts";
import { BUFFER_OVERHEAD_BYTES } from "../../src/grpc/memory-account.ts";
import { MemoryBudget } from "../../src/grpc/memory-budget.ts";
import { GrpcServer } from "../../src/grpc/server.ts";
import { ManualClock } from "../support/manual-clock.ts";
import { blockOf, DirectStream, frameOf, turn } from "./direct.ts";
import { ECHO } from "./echo.ts";
import { message, REQUEST } from "./raw-peer.ts";

const LIMIT_BYTES = 100_000;
const ZERO_WINDOW = Buffer.from([0, 4, 0, 0, 0, 0]);

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

class World {
  readonly clock = new ManualClock();
  readonly memory = new MemoryBudget(LIMIT_BYTES, this.clock, SILENT);
  readonly server = new GrpcServer({ trace: SILENT, clock: this.clock, memory: this.memory });
  readonly evicted: string[] = [];

  /** Opens an account with one buffer, whose client reads a trickle while `isReading` returns true. */
  hold(remote: string, buffer: Uint8Array, isReading = () => false) {
    let progress = 0;
    const account = this.memory.open({
      remote,
      progress: () => (isReading() ? ++progress : progress),
      evict: () => void this.evicted.push(remote),
    });
    account.hold(buffer);
    return account;
  }

  /** Makes calls on a new connection whose streams start with a window of zero. */
  call(count = 1): DirectStream {
    const stream = new DirectStream();
    this.server.accept(stream);
    stream.receive(PREFACE);
    stream.receive(frameOf(FrameType.SETTINGS, Flag.NONE, 0, ZERO_WINDOW));
    stream.receive(frameOf(FrameType.SETTINGS, Flag.ACK, 0));
    for (let id = 1; id < 2 * count; id += 2) {
      stream.receive(frameOf(FrameType.HEADERS, Flag.END_HEADERS, id, blockOf(REQUEST)));
      stream.receive(frameOf(FrameType.DATA, Flag.END_STREAM, id, message("")));
    }
    return stream;
  }
}

const wasReset = (stream: DirectStream): boolean =>
  stream.written().includes(frameOf(FrameType.RST_STREAM, Flag.NONE, 1, uint32(ErrorCode.INTERNAL_ERROR)));

test("200 stalled readers stay within the budget, the oldest are reset, and an even older reader is not", async () => {
  const world = new World();
  world.server.unary(ECHO, () => new Uint8Array(10_000));
  const reader = world.call();
  const stalled: DirectStream[] = [];
  for (let i = 0; i < 200; i++) {
    stalled.push(world.call());
    reader.receive(frameOf(FrameType.WINDOW_UPDATE, Flag.NONE, 1, uint32(10)));
    world.clock.advance(STALL_TIMEOUT_MS / 4);
    await turn();
    assert.ok(world.memory.heldBytes <= LIMIT_BYTES);
  }
  const { evictions } = world.memory;
  assert.ok(evictions > 190 && evictions < 195, `${evictions} evictions`);
  assert.deepEqual(
    stalled.map(wasReset),
    stalled.map((_, i) => i < evictions),
  );
  assert.equal(wasReset(reader), false);
  for (const stream of [reader, ...stalled]) stream.close();
  assert.equal(world.memory.heldBytes, 0);
});

test("a burst of reads waits for its client instead of being evicted", async () => {
  const world = new World();
  let built = 0;
  world.server.unary(ECHO, async () => () => new Uint8Array(10_000).fill(++built));
  const client = world.call(30);
  await turn();
  assert.equal(built, 5);
  client.receive(frameOf(FrameType.WINDOW_UPDATE, Flag.NONE, 0, uint32(1_000_000)));
  for (let id = 1; id < 60; id += 2) client.receive(frameOf(FrameType.WINDOW_UPDATE, Flag.NONE, id, uint32(20_000)));
  await turn();
  assert.deepEqual([built, world.memory.evictions, world.memory.heldBytes], [30, 0, 0]);
});

test("an HTTP/1.1 response counts while its socket holds it, and eviction closes the connection", () => {
  const world = new World();
  world.server.http1(() => ({ status: 200, body: new Uint8Array(60_000) }));
  const streams = [new DirectStream(), new DirectStream()];
  for (const stream of streams) {
    stream.isStalled = true;
    world.server.accept(stream);
    stream.receive("GET / HTTP/1.1\r\nhost: a\r\n\r\n");
    world.clock.advance(STALL_TIMEOUT_MS + 1000);
  }
  assert.deepEqual(
    streams.map(({ isDestroyed }) => isDestroyed),
    [true, false],
  );
  streams[1]?.drain();
  assert.equal(world.memory.heldBytes, 0);
});

test("a shared buffer counts once, and nothing is evicted within the budget", () => {
  const world = new World();
  const event = new Uint8Array(90_000);
  const accounts = Array.from({ length: 50 }, () => world.hold("watcher", event));
  world.clock.advance(60_000);
  for (const account of accounts) {
    assert.equal(world.memory.heldBytes, event.length);
    account.release(event);
  }
  world.clock.advance(250);
  assert.deepEqual([world.memory.heldBytes, world.evicted, world.clock.hasTimers], [0, [], false]);
});

test("one response may exceed the budget while it is read, but not two, and a small one survives both", async () => {
  const world = new World();
  let isReading = true;
  world.hold("keepalive", new Uint8Array(20), () => true);
  world.hold("largest", new Uint8Array(3 * LIMIT_BYTES), () => isReading);
  world.clock.advance(60_000);
  world.hold("second", new Uint8Array(2 * LIMIT_BYTES), () => true);
  await turn();
  assert.deepEqual(world.evicted, ["second"]);
  isReading = false;
  world.clock.advance(STALL_TIMEOUT_MS);
  assert.deepEqual(world.evicted, ["second", "largest"]);
});

for (const [client, waitMs, evicted] of [
  ["stalled", 5000, ["stalled"]],
  ["trickling", 10_000, []],
] as const)
  test(`a producer waits ${waitMs} ms for the memory of a ${client} client`, async () => {
    const world = new World();
    world.hold(client, new Uint8Array(60_000), () => client === "trickling");
    let isAwake = false;
    world.memory.whenRoom(() => (isAwake = true));
    await turn();
    world.clock.advance(waitMs - 1);
    assert.equal(isAwake, false);
    world.clock.advance(1);
    assert.deepEqual([isAwake, world.evicted], [true, evicted]);
  });

test("a waiting read starts as soon as it fits beside one slow response, and stops if it outgrows that room", async () => {
  const world = new World();
  const reads = new UnfinishedReads(world.memory);
  world.hold("slow", new Uint8Array(75_000), () => true);
  const prompt = world.hold("prompt", new Uint8Array(30_000), () => true);
  const call = {};
  let isAwake = false;
  void reads.gate(call, 30_000)?.then(() => (isAwake = true));
  await turn();
  assert.equal(isAwake, false);
  prompt.close();
  await turn();
  assert.deepEqual([isAwake, world.memory.isTight, world.evicted], [true, true, []]);
  assert.equal(reads.gate(call, 50_000), null);
  assert.notEqual(reads.gate(call, 50_001), null);
});

test("large reads that do not fit together finish one by one, as their responses are read", async () => {
  const world = new World();
  const reads = new UnfinishedReads(world.memory);
  const [first, second] = [{}, {}];
  assert.equal(reads.gate(first, 30_000), null);
  const firstFinished = reads.gate(second, 60_000) ?? assert.fail("the younger read waits");
  assert.equal(reads.gate(first, 70_000), null);
  reads.remove(first);
  const response = world.hold("first", new Uint8Array(70_000));
  await firstFinished;
  const firstWasRead = reads.gate(second, 60_000) ?? assert.fail("the next read waits for room");
  response.close();
  await firstWasRead;
  assert.equal(reads.gate(second, 10 * LIMIT_BYTES), null);
});

test("a response above the budget is not evicted for a later one, although it has become the smaller", async () => {
  const world = new World();
  const firstPiece = new Uint8Array(LIMIT_BYTES);
  const earlier = world.hold("earlier", firstPiece, () => true);
  earlier.hold(new Uint8Array(2 * LIMIT_BYTES));
  earlier.release(firstPiece);
  world.hold("later", new Uint8Array(3 * LIMIT_BYTES), () => true);
  await turn();
  assert.deepEqual(world.evicted, ["later"]);
  assert.equal(world.memory.hasRoomFor(0), true);
});

/** A budget that slow clients keep tight, with twelve large reads waiting for it. */
function behindSlowLists() {
  const world = new World();
  const responses = Array.from({ length: 3 }, () => world.hold("slow", new Uint8Array(26_000), () => true));
  const reads = new UnfinishedReads(world.memory);
  const woken: number[] = [];
  for (let i = 0; i < 12; i++) void (reads.gate({}, 45_000) ?? assert.fail("it waits")).then(() => woken.push(i));
  /** Returns the call of a read that was served at once, and whose response is unsent; otherwise null. */
  const serve = (bytes: number): object | null => {
    const call = {};
    const isServed = reads.gate(call, bytes) === null;
    reads.finish(call);
    return isServed ? call : null;
  };
  return { world, responses, reads, woken, serve };
}

test("small reads overtake within a quarter of the budget, and leave room for smaller ones", async () => {
  const { reads, serve } = behindSlowLists();
  assert.equal(serve(Math.ceil(LIMIT_BYTES / 12)), null);
  const unsent = [5000, 1500, 500].map((bytes) => Array.from({ length: 50 }, () => serve(bytes)).filter(Boolean));
  assert.deepEqual(
    unsent.map(({ length }) => length),
    [3, 4, 6],
  );
  assert.notEqual(serve(390), null, "a count needs no reserve");

  const page = {};
  const wasSent = reads.gate(page, 1500) ?? assert.fail("the reserve is used up");
  reads.remove(unsent[0]?.[0] ?? assert.fail());
  await wasSent;
  assert.equal(reads.gate(page, 1500), null);
});

test("even counts wait once together they hold half of the budget and the reserve", () => {
  const { reads } = behindSlowLists();
  const countBytes = 390;
  const running = Array.from({ length: 1000 }, () => reads.gate({}, countBytes)).filter((wait) => wait === null);
  const share = (running.length * countBytes) / LIMIT_BYTES;
  assert.ok(share > 1 / 2 && share <= 3 / 4, `${share} of the budget`);
});

test("small reads that fill their reserve do not starve the oldest large one", async () => {
  const { world, responses, woken, serve } = behindSlowLists();
  while (serve(1000) !== null) world.hold("page", new Uint8Array(1000), () => true);
  for (const response of responses) response.close();
  await turn();
  assert.deepEqual(woken, [0]);
});

test("pages that each make the budget tight for a moment stop the oldest large read only once", async () => {
  const world = new World();
  world.hold("slow", new Uint8Array(48_000), () => true);
  const reads = new UnfinishedReads(world.memory);
  const list = {};
  let stops = 0;
  for (let i = 0; i < 5; i++) {
    assert.equal(reads.gate(list, 60_000), null);
    const page = {};
    assert.equal(reads.gate(page, 5000), null);
    reads.finish(page);
    const response = world.hold("page", new Uint8Array(5000), () => true);
    if (reads.gate(list, 60_000) !== null) stops++;
    await turn();
    response.close();
    reads.remove(page);
    await turn();
  }
  assert.equal(stops, 1);
});

test("behind clients that never finish, the oldest large read runs after 10 s", async () => {
  const { world, woken } = behindSlowLists();
  world.clock.advance(10_000);
  await turn();
  assert.deepEqual(woken, [0]);
});

test("a call with its own stall timeout and its socket are evicted only above the budget", async () => {
  const world = new World();
  world.server.streaming({ ...ECHO, responseStream: true }, (stream) => {
    stream.hasOwnStallTimeout = true;
    stream.receive({ message: () => void stream.send(new Uint8Array(60_000)), ended() {}, cancelled() {} });
  });
  const socket = world.call();
  socket.isStalled = true;
  socket.receive(frameOf(FrameType.WINDOW_UPDATE, Flag.NONE, 1, uint32(5000)));
  world.memory.whenRoom(() => {});
  await turn();
  world.clock.advance(60_000);
  assert.deepEqual([world.memory.isTight, socket.queuedBytes > 0, world.memory.evictions], [true, true, 0]);
  world.hold("reader", new Uint8Array(60_000), () => true);
  world.clock.advance(250);
  assert.deepEqual([world.memory.heldBytes < LIMIT_BYTES, world.evicted], [true, []]);
});

/** The size of the memory that these buffers keep alive. */
const retainedBy = (buffers: readonly Uint8Array[]): number =>
  sum([...new Set(buffers.map(({ buffer }) => buffer))].map(({ byteLength }) => byteLength));

/** A view that keeps a slab of its own alive. */
const sliceOfSlab = (length: number): Uint8Array => new Uint8Array(64 * 1024).subarray(0, length);

test("small chunks of HTTP/1.1 that wait in a socket hold no slab, and their objects are counted", (context) => {
  const world = new World();
  let sink: BodySink | undefined;
  const begin = (given: BodySink): BodySource => {
    sink = given;
    return { drained() {} };
  };
  world.server.http1(() => ({ status: 200, body: { begin } }));
  const stream = new DirectStream();
  stream.isStalled = true;
  world.server.accept(stream);
  stream.receive("GET / HTTP/1.1\r\nhost: a\r\n\r\n");
  const { mock } = context.mock.method(stream, "write");
  for (let i = 0; i < 100; i++) sink?.write(sliceOfSlab(100));
  assert.equal(retainedBy(mock.calls.map((call) => call.arguments[0])), 100 * 106);
  assert.equal(world.memory.heldBytes, stream.queuedBytes + 101 * BUFFER_OVERHEAD_BYTES);
  stream.drain();
  assert.equal(world.memory.heldBytes, 0);
});

test("the unread responses of a local call hold no slab, and a large piece is still shared", () => {
  const world = new World();
  const shared = new Uint8Array(5000);
  const pieces = [sliceOfSlab(3), sliceOfSlab(100), shared, sliceOfSlab(2000)];
  const length = sum(pieces.map((piece) => piece.length));
  const method = { ...ECHO, response: { ...ECHO.response, pieces: () => ({ pieces, length, done: null }) } };
  world.server.unary(method, () => shared);
  const options = { metadata: new Map(), timeoutMs: null, step: () => false, evicted() {} };
  const call = world.server.connectLocally("client:1").open(method, options);
  call.send(new Uint8Array());
  call.end();
  const queued = call.response?.pieces ?? [];
  assert.deepEqual([retainedBy(queued), queued.includes(shared)], [length, true]);
  call.close();
});
