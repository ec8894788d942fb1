/** The memory of a large response is reused while that response is still on its way, and no byte of it changes. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { BlockMemory } from "../../src/base/block-memory.ts";
import { SHARED_BLOCKS } from "../../src/base/block-pool.ts";
import type { Pieces } from "../../src/base/codec.ts";
import { nodeStreams } from "../../src/env/node/streams.ts";
import type { ByteStream } from "../../src/env/streams.ts";
import { SILENT } from "../../src/env/trace.ts";
import { GrpcConnection } from "../../src/grpc/connection.ts";
import { ManualClock } from "../support/manual-clock.ts";
import { temporaryFolder } from "../support/resources.ts";
import { ECHO } from "./echo.ts";
import { testServer } from "./test-server.ts";

const PIECES = 20;
const PIECE_BYTES = 300_000;

/** Builds another response in whatever memory is free, releases it, and returns the buffers that it used. */
function overwriteFreeMemory(): readonly ArrayBufferLike[] {
  const memory = new BlockMemory();
  const chunks = Array.from({ length: PIECES }, () => memory.take(PIECE_BYTES).fill(0xff));
  for (const chunk of chunks) memory.done(chunk);
  return chunks.map(({ buffer }) => buffer);
}

test("responses arrive intact although their released blocks are overwritten while the socket is full", async (t) => {
  const clock = new ManualClock();
  SHARED_BLOCKS.open(64 * 1024 ** 2, clock);
  t.after(() => SHARED_BLOCKS.close());
  let socket: ByteStream;
  let reusedWhileFull = 0;
  const piecesOf = ([first = 0]: Uint8Array): Pieces => {
    const memory = new BlockMemory();
    const pieces = Array.from({ length: PIECES }, (_, i) => memory.take(PIECE_BYTES).fill(first + i));
    const done = (piece: Uint8Array): void => {
      memory.done(piece);
      const isReused = overwriteFreeMemory().includes(piece.buffer);
      if (isReused && (piece.buffer as ArrayBuffer).resizable && socket.queuedBytes > 0) reusedWhileFull++;
    };
    return { pieces, length: PIECES * PIECE_BYTES, done };
  };
  const server = testServer(t, { trace: SILENT, clock });
  server.unary({ ...ECHO, response: { ...ECHO.response, pieces: piecesOf } }, (request) => request);
  // The kernel buffers less for a Unix socket than one stream's window, so the server's writes must queue.
  const folder = temporaryFolder();
  const listener = await nodeStreams.listen({ host: "localhost", port: 0, path: join(folder, "socket") }, (stream) => {
    socket = stream;
    server.accept(stream);
  });
  t.after(() => listener.close());
  const connection = new GrpcConnection(nodeStreams.connect(listener.address), { clock });
  t.after(() => connection.close());

  const check = async (first: number): Promise<void> => {
    const response = await new Promise<Uint8Array>((resolve, reject) => {
      connection.unary(ECHO, Uint8Array.of(first), {}, (error, bytes) =>
        bytes === null ? reject(error) : resolve(bytes),
      );
    });
    const expected = Buffer.concat(Array.from({ length: PIECES }, (_, i) => Buffer.alloc(PIECE_BYTES, first + i)));
    assert.ok(expected.equals(response), `the response that begins with ${first} has changed`);
  };
  await Promise.all([0, PIECES, 2 * PIECES].map(check));
  assert.ok(reusedWhileFull > 0, "no block was reused while the socket was full");
});
