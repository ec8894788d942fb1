/** Tests that a client which finishes an oversized upload before reading the response gets the 413 and no reset. */
import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { type TestContext, test } from "node:test";
import { nodeStreams } from "../../src/env/node/streams.ts";
import { SILENT } from "../../src/env/trace.ts";
import { Flag, FrameType } from "../../src/grpc/frames.ts";
import { GrpcServer } from "../../src/grpc/server.ts";
import { ManualClock } from "../support/manual-clock.ts";
import { MemoryStream } from "../support/memory-stream.ts";
import { RawPeer, REQUEST } from "./raw-peer.ts";

const PLAIN = REQUEST.slice(0, 8);

function serve(): GrpcServer {
  const server = new GrpcServer({ trace: SILENT, clock: new ManualClock(), maxBodyBytes: 5, maxConcurrentStreams: 1 });
  server.http1(() => ({ status: 200, body: "" }));
  return server;
}

test("HTTP/1.1: an upload that continues for seconds after the 413 is read to its end", async (context: TestContext) => {
  context.mock.timers.enable({ apis: ["setTimeout"] });
  const server = serve();
  const listener = await nodeStreams.listen({ host: "127.0.0.1", port: 0 }, (stream) => server.accept(stream));
  context.after(() => listener.close());
  const socket = net.connect({ ...listener.address, allowHalfOpen: true });
  context.after(() => socket.destroy());
  // Larger than the kernel's socket buffers, so the write completes only if the server reads it.
  const body = Buffer.alloc(32 * 1024 ** 2);
  socket.write(`POST / HTTP/1.1\r\nhost: a\r\ncontent-length: ${body.length}\r\n\r\n`);
  assert.match(String(await once(socket, "data")), /^HTTP\/1.1 413 /);
  context.mock.timers.tick(9_000);
  socket.end(body);
  assert.deepEqual(await once(socket, "close"), [false]);
});

test("HTTP/2: the stream is not reset, and is released when the client ends it, even early", async (context) => {
  const [near, far] = MemoryStream.pair();
  serve().accept(far);
  context.after(() => near.destroy());
  const peer = new RawPeer(near);
  peer.hello();
  const statusOf = async (id: number): Promise<string | undefined> =>
    (await peer.frame(({ streamId, type }) => streamId === id && type !== FrameType.WINDOW_UPDATE)).fields[1];
  for (const [id, length] of [
    [1, ["content-length", "100"]],
    [3, []],
  ] as const) {
    peer.headers(id, [...PLAIN, ...length], false);
    peer.send(FrameType.DATA, 0, id, Buffer.alloc(6));
    assert.equal(await statusOf(id), "413");
    peer.send(FrameType.DATA, Flag.END_STREAM, id, Buffer.alloc(6));
  }
  peer.headers(5, PLAIN, true);
  assert.equal(await statusOf(5), "200");
  assert.ok(!peer.seen.some(({ type }) => type === FrameType.RST_STREAM));
});
