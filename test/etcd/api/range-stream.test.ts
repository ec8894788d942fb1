/** Tests that unread RangeStreams use no more memory than the connection's queue limit. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { SILENT } from "../../../src/env/trace.ts";
import { serveKv } from "../../../src/etcd/api/kv.ts";
import { EncodedRange } from "../../../src/etcd/apply/encoded-range.ts";
import { sortedChunks } from "../../../src/etcd/apply/sorted-streams.ts";
import { Flag, FrameType } from "../../../src/grpc/frames.ts";
import { GrpcServer } from "../../../src/grpc/server.ts";
import { KV } from "../../../src/proto/gen/rpc.ts";
import { message, RawPeer, REQUEST } from "../../grpc/raw-peer.ts";
import { ALLOW_ALL } from "../../support/callers.ts";
import { eventually } from "../../support/etcd-server.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { MemoryStream } from "../../support/memory-stream.ts";
import { serve } from "./fake-member.ts";

const STREAMS = 20;
const CHUNKS = 5;
const CHUNK_BYTES = 10_000;
const QUEUE_BYTES = 35_000;

/** A client that opens streams with a window of zero. */
async function stalled(context: TestContext) {
  const server = new GrpcServer({ trace: SILENT, clock: new ManualClock(), connectionQueueBytes: QUEUE_BYTES });
  const counts = { opened: 0, made: 0, closed: 0 };
  let release = (): void => {};
  const allOpen = new Promise<void>((resolve) => {
    release = resolve;
  });
  const rangeStream = async () => {
    if (++counts.opened === STREAMS) release();
    await allOpen;
    let left = CHUNKS;
    const next = () => {
      counts.made++;
      return { response: new EncodedRange(null, false, 0, [new Uint8Array(CHUNK_BYTES)]), isLast: --left === 0 };
    };
    return { turn: async () => {}, next, close: () => void counts.closed++ };
  };
  serveKv(server, { ...serve(context).fake.requests, rangeStream }, ALLOW_ALL);
  const [near, far] = MemoryStream.pair();
  context.after(() => near.destroy());
  server.accept(far);
  const peer = new RawPeer(near);
  peer.hello();
  peer.send(FrameType.SETTINGS, 0, 0, "000400000000");
  const ids = Array.from({ length: STREAMS }, (_, i) => 2 * i + 1);
  for (const id of ids) {
    peer.headers(id, REQUEST.with(5, KV.RangeStream.path), false);
    peer.send(FrameType.DATA, Flag.END_STREAM, id, message(""));
  }
  await allOpen;
  // `turn` is a microtask in this test, so all streams have blocked by the next event-loop turn.
  await new Promise((resolve) => setImmediate(resolve));
  return { peer, ids, counts };
}

test("unread streams stop at the connection's limit, and all end once they are read", async (context) => {
  const { peer, ids, counts } = await stalled(context);
  assert.equal(counts.made, Math.ceil(QUEUE_BYTES / CHUNK_BYTES));
  peer.send(FrameType.WINDOW_UPDATE, 0, 0, "10000000");
  peer.send(FrameType.SETTINGS, 0, 0, "000410000000");
  for (const id of ids)
    await peer.frame(({ streamId, fields }) => streamId === id && fields.join() === "grpc-status,0");
  assert.deepEqual(counts, { opened: STREAMS, made: STREAMS * CHUNKS, closed: STREAMS });
});

test("when the client goes away, its streams are closed and nothing more is read for them", async (context) => {
  const { peer, counts } = await stalled(context);
  const { made } = counts;
  peer.stream.destroy();
  await eventually(() => counts.closed >= STREAMS, "the streams are closed");
  assert.deepEqual(counts, { opened: STREAMS, made, closed: STREAMS });
});

test("a sorted result counts against the memory budget until its chunks are taken", () => {
  const held = new Set<Uint8Array>();
  const pieces = Array.from({ length: 3 }, () => new Uint8Array(CHUNK_BYTES));
  const chunks = sortedChunks(new EncodedRange(null, false, 0, pieces), async () => {}, {
    hold: (buffer) => void held.add(buffer),
    release: (buffer) => assert.ok(held.delete(buffer)),
  });
  assert.equal(held.size, 3);
  chunks.next();
  assert.equal(held.size, 2);
  chunks.close();
  assert.equal(held.size, 0);
});
