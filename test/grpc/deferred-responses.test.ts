/** Tests that asynchronous responses are built only when the send queue has capacity, and within a time budget. */
import assert from "node:assert/strict";
import { after, describe, it } from "node:test";
import { SILENT } from "../../src/env/trace.ts";
import { Flag, FrameType } from "../../src/grpc/frames.ts";
import type { GrpcServer } from "../../src/grpc/server.ts";
import { GrpcError, StatusCode } from "../../src/grpc/status.ts";
import { ManualClock } from "../support/manual-clock.ts";
import { MemoryStream } from "../support/memory-stream.ts";
import { Cleanups } from "../support/owner.ts";
import { ECHO } from "./echo.ts";
import { message, RawPeer, REQUEST } from "./raw-peer.ts";
import { testServer } from "./test-server.ts";

const RESPONSE_BYTES = 10_000;
const LIMIT_BYTES = 35_000;

const cleanups = new Cleanups();
after(() => cleanups.run());

interface Rig {
  readonly clock: ManualClock;
  readonly server: GrpcServer;
  /** The requests whose responses were built, in order. */
  readonly built: string[];
  /** Resolves all pending calls at once, as a ReadIndex round does. */
  release(): void;
}

/**
 * Creates a server that takes `costMs` of simulated time to build each response. The request "refuse" fails instead.
 */
function rig(costMs: number): Rig {
  const clock = new ManualClock();
  const server = testServer(cleanups, { trace: SILENT, clock, connectionQueueBytes: LIMIT_BYTES });
  const built: string[] = [];
  let waiting: (() => void)[] = [];
  server.unary(ECHO, (request) => {
    const text = Buffer.from(request).toString();
    const make = (): Uint8Array => {
      built.push(text);
      clock.nowMs += costMs;
      if (text === "refuse") throw new GrpcError(StatusCode.NOT_FOUND, "gone");
      return Buffer.alloc(RESPONSE_BYTES);
    };
    return new Promise((resolve) => waiting.push(() => resolve(make)));
  });
  const release = (): void => {
    const all = waiting;
    waiting = [];
    for (const one of all) one();
  };
  return { clock, server, built, release };
}

/** Connects a client with a connection window of at least `windowBytes` and unlimited stream windows. */
async function connect({ server }: Rig, windowBytes: number): Promise<RawPeer> {
  const [near, far] = MemoryStream.pair();
  server.accept(far);
  const peer = new RawPeer(near);
  peer.hello();
  peer.send(FrameType.SETTINGS, 0, 0, Buffer.from([0, 4, 0x7f, 0xff, 0xff, 0xff]));
  if (windowBytes > 65_535) grow(peer, windowBytes - 65_535);
  await peer.settle();
  return peer;
}

function grow(peer: RawPeer, bytes: number): void {
  const increment = Buffer.alloc(4);
  increment.writeUInt32BE(bytes);
  peer.send(FrameType.WINDOW_UPDATE, 0, 0, increment);
}

function call(peer: RawPeer, streamId: number, text: string): void {
  peer.headers(streamId, REQUEST, false);
  peer.send(FrameType.DATA, Flag.END_STREAM, streamId, message(text));
}

function ended(peer: RawPeer): number {
  return peer.seen.filter((one) => one.type === FrameType.HEADERS && (one.flags & Flag.END_STREAM) !== 0).length;
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const numbers = (count: number): string[] => Array.from({ length: count }, (_, i) => String(i));

describe("deferred responses", () => {
  it("are built in order, and only while the send queue has capacity", async () => {
    const one = rig(0);
    const peer = await connect(one, 0);
    const calls = numbers(50);
    for (const [i, text] of calls.entries()) call(peer, 2 * i + 1, text);
    await peer.settle();
    one.release();
    await peer.settle();
    // The initial window of 65,535 bytes was sent, and the queue exceeds its limit by at most one response.
    const limit = Math.ceil((65_535 + LIMIT_BYTES) / RESPONSE_BYTES) + 1;
    assert.ok(one.built.length < limit, `${one.built.length} were built`);
    for (let sent = 65_535; ended(peer) < calls.length; sent += 7_000) {
      grow(peer, 7_000);
      await peer.settle();
      await turn();
      assert.ok(one.built.length * RESPONSE_BYTES <= sent + 7_000 + LIMIT_BYTES + RESPONSE_BYTES, `at ${sent}`);
    }
    assert.deepEqual(one.built, calls);
  });

  it("on a congested connection do not delay other connections", async () => {
    const one = rig(0);
    const [full, other] = [await connect(one, 0), await connect(one, 10_000_000)];
    for (let i = 0; i < 50; i++) call(full, 2 * i + 1, "full");
    await full.settle();
    for (let i = 0; i < 50; i++) call(other, 2 * i + 1, "other");
    await other.settle();
    one.release();
    while (ended(other) < 50) await turn();
    assert.ok(one.built.filter((text) => text === "full").length < 15);
  });

  it("are not built for cancelled calls, whose queued bytes are freed", async () => {
    const one = rig(0);
    const peer = await connect(one, 0);
    for (const [i, text] of numbers(20).entries()) call(peer, 2 * i + 1, text);
    await peer.settle();
    one.release();
    await peer.settle();
    const before = one.built.length;
    // Cancel the waiting calls first, then those whose responses fill the queue.
    for (let i = 18; i >= 0; i--) peer.send(FrameType.RST_STREAM, 0, 2 * i + 1, "00000008");
    await peer.settle();
    while (one.built.length === before) await turn();
    assert.deepEqual(one.built.slice(before), ["19"]);
  });

  it("yield to the event loop after 10 ms", async () => {
    const one = rig(4);
    const [left, right] = [await connect(one, 10_000_000), await connect(one, 10_000_000)];
    const calls = numbers(40);
    for (const peer of [left, right]) {
      for (const [i, text] of calls.entries()) call(peer, 2 * i + 1, text);
      await peer.settle();
    }
    one.release();
    for (let before = 0; one.built.length < 80; before = one.built.length) {
      await turn();
      assert.ok(one.built.length - before <= 3, `${one.built.length - before} in one turn`);
    }
    await left.settle();
    await right.settle();
    assert.deepEqual([ended(left), ended(right)], [40, 40]);
    // The two connections alternate, and each keeps its own order.
    assert.ok(one.built.slice(0, 40).includes("15") && one.built.lastIndexOf("3") < 40);
  });

  it("fail their call when building them throws", async () => {
    const one = rig(0);
    const peer = await connect(one, 0);
    call(peer, 1, "refuse");
    await peer.settle();
    one.release();
    const end = await peer.frame(({ type }) => type === FrameType.HEADERS);
    assert.equal(end.fields[end.fields.indexOf("grpc-status") + 1], String(StatusCode.NOT_FOUND));
  });

  it("are dropped with their connection", async () => {
    const one = rig(0);
    const peer = await connect(one, 0);
    for (const [i, text] of numbers(50).entries()) call(peer, 2 * i + 1, text);
    await peer.settle();
    one.release();
    await peer.settle();
    const before = one.built.length;
    peer.stream.end();
    await peer.end();
    await turn();
    assert.equal(one.built.length, before);
  });
});
