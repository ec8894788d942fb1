/** Tests streamed response bodies over HTTP/1.1 and HTTP/2 with Node's own clients. */
import assert from "node:assert/strict";
import http from "node:http";
import http2 from "node:http2";
import { type TestContext, test } from "node:test";
import { nodeClock } from "../../src/env/node/clock.ts";
import { nodeStreams } from "../../src/env/node/streams.ts";
import { SILENT } from "../../src/env/trace.ts";
import type { BodySink } from "../../src/grpc/http1.ts";
import { GrpcServer } from "../../src/grpc/server.ts";

interface Served {
  readonly port: number;
  /** Resolves to the sink of the first streamed response. */
  readonly sink: Promise<BodySink>;
  readonly cancelled: Promise<void>;
  /** Resolves when a request for /never has reached the handler. */
  readonly waiting: Promise<void>;
}

async function serve(context: TestContext): Promise<Served> {
  const server = new GrpcServer({ trace: SILENT, clock: nodeClock });
  let begun = (_: BodySink): void => {};
  let gone = (): void => {};
  let reached = (): void => {};
  const sink = new Promise<BodySink>((resolve) => {
    begun = resolve;
  });
  const cancelled = new Promise<void>((resolve) => {
    gone = resolve;
  });
  const waiting = new Promise<void>((resolve) => {
    reached = resolve;
  });
  server.http1(({ path, whenCancelled }) => {
    if (path === "/") return { status: 200, body: "whole" };
    whenCancelled(gone);
    if (path === "/never") {
      reached();
      return new Promise(() => {});
    }
    const begin = (given: BodySink): { drained(): void } => {
      given.write(Buffer.from("first "));
      begun(given);
      return { drained() {} };
    };
    return { status: 200, body: { begin } };
  });
  const listener = await nodeStreams.listen({ host: "127.0.0.1", port: 0 }, (stream) => server.accept(stream));
  context.after(async () => {
    await listener.close();
    await server.close(0);
  });
  return { port: listener.address.port, sink, cancelled, waiting };
}

const text = async (body: AsyncIterable<Buffer>): Promise<string> => {
  const parts: Buffer[] = [];
  for await (const part of body) parts.push(part);
  return Buffer.concat(parts).toString();
};

test("over HTTP/1.1 the connection is reused after the last chunk", async (context) => {
  const { port, sink } = await serve(context);
  const agent = new http.Agent({ keepAlive: true, maxSockets: 1 });
  context.after(() => agent.destroy());
  const get = (path: string): Promise<http.IncomingMessage> =>
    new Promise((resolve, reject) => void http.get({ port, path, agent }, resolve).on("error", reject));
  const streamed = await get("/stream");
  const { localPort } = streamed.socket;
  const out = await sink;
  out.write(Buffer.alloc(0));
  out.write(Buffer.from("second"));
  out.end();
  out.write(Buffer.from("too late"));
  assert.equal(await text(streamed), "first second");
  const next = await get("/");
  assert.deepEqual([next.socket.localPort, await text(next)], [localPort, "whole"]);
});

test("over HTTP/2 the body is streamed too", async (context) => {
  const { port, sink } = await serve(context);
  const session = http2.connect(`http://127.0.0.1:${port}`);
  context.after(() => session.destroy());
  const streamed = session.request({ ":path": "/stream" });
  const out = await sink;
  out.write(Buffer.from("second"));
  out.end();
  assert.equal(await text(streamed), "first second");
});

test("the producer of a body is cancelled when the client disconnects", async (context) => {
  const first = await serve(context);
  const request = http.get({ port: first.port, path: "/stream" }, (response) => {
    response.on("error", () => {});
    request.destroy();
  });
  request.on("error", () => {});
  await first.cancelled;
  const second = await serve(context);
  const session = http2.connect(`http://127.0.0.1:${second.port}`);
  context.after(() => session.destroy());
  const stream = session.request({ ":path": "/stream" });
  stream.once("data", () => stream.close(http2.constants.NGHTTP2_CANCEL));
  await second.cancelled;
});

test("a handler that has not responded yet is cancelled when the client disconnects", async (context) => {
  const first = await serve(context);
  const request = http.get({ port: first.port, path: "/never" });
  request.on("error", () => {});
  await first.waiting;
  request.destroy();
  await first.cancelled;
  const second = await serve(context);
  const session = http2.connect(`http://127.0.0.1:${second.port}`);
  context.after(() => session.destroy());
  const stream = session.request({ ":path": "/never" });
  await second.waiting;
  stream.close(http2.constants.NGHTTP2_CANCEL);
  await second.cancelled;
});
