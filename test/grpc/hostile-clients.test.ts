/** Tests input that could cost a server super-linear time or unbounded memory, or crash it, including gzip bombs. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { gzipSync } from "node:zlib";
import { AssertionError } from "../../src/base/assert.ts";
import { Queue } from "../../src/base/queue.ts";
import { gunzip } from "../../src/env/node/gzip.ts";
import { SILENT } from "../../src/env/trace.ts";
import { Flag, FrameType, PREFACE } from "../../src/grpc/frames.ts";
import {
  EXCESS_CONNECTIONS_MAX,
  GrpcServer,
  type GrpcServerOptions,
  type ServerStream,
} from "../../src/grpc/server.ts";
import { slowTest } from "../support/effort.ts";
import fc from "../support/fast-check.ts";
import { ManualClock } from "../support/manual-clock.ts";
import { MemoryStream } from "../support/memory-stream.ts";
import { blockOf, DirectStream, errorTrace, frameOf, turn } from "./direct.ts";
import { CHAT, ECHO, EXPAND } from "./echo.ts";
import { message, RawPeer, REQUEST } from "./raw-peer.ts";

interface Rig {
  readonly server: GrpcServer;
  readonly errors: readonly string[];
  /** Lengths of the unary requests so far. */
  readonly requests: readonly number[];
  connect(): DirectStream;
  peer(): RawPeer;
}

const BUG = new AssertionError("a bug", {});
const GZIP = [...REQUEST, "grpc-encoding", "gzip"];
const PLAIN = REQUEST.slice(0, 8);

function rig(context: TestContext, options: Partial<GrpcServerOptions> = {}): Rig {
  const { trace, errors } = errorTrace();
  const server = new GrpcServer({ trace, clock: new ManualClock(), gunzip, survivesAssertions: true, ...options });
  const requests: number[] = [];
  server.unary(ECHO, (request) => {
    if (Buffer.from(request).toString() === "bug") throw BUG;
    requests.push(request.length);
    return request.subarray(0, 8);
  });
  server.http1(({ headers, body }) => ({ status: 200, body: `<${headers.get("x") ?? body.length}>` }));
  const connect = (): DirectStream => {
    const stream = new DirectStream();
    server.accept(stream);
    context.after(() => stream.close());
    return stream;
  };
  const peer = (): RawPeer => {
    const [near, far] = MemoryStream.pair();
    server.accept(far);
    context.after(() => near.destroy());
    const made = new RawPeer(near);
    made.hello();
    return made;
  };
  return { server, errors, requests, connect, peer };
}

function compressed(body: Uint8Array): Buffer {
  const prefix = Buffer.of(1, 0, 0, 0, 0);
  prefix.writeUInt32BE(body.length, 1);
  return Buffer.concat([prefix, body]);
}

/** Waits for a stream to end and returns its last header block as "name=value name=value". */
async function ending(peer: RawPeer, id: number): Promise<string> {
  await peer.frame(({ streamId, flags }) => streamId === id && (flags & Flag.END_STREAM) !== 0);
  const fields = peer.seen.findLast(({ streamId, type }) => streamId === id && type === FrameType.HEADERS)?.fields;
  return decodeURIComponent((fields ?? []).map((text, i) => (i % 2 === 0 ? `${text}=` : `${text} `)).join(""));
}

function call(peer: RawPeer, id: number, fields: readonly string[], body: Buffer): Promise<string> {
  peer.headers(id, fields, false);
  peer.send(FrameType.DATA, Flag.END_STREAM, id, body);
  return ending(peer, id);
}

test("long whitespace runs in a header field are parsed in linear time", (context) => {
  const { connect } = rig(context);
  const blanks = " \t".repeat(8_000);
  // A backtracking regular expression would take minutes on each of the first two cases.
  for (const [field, expected] of [
    [`x:${blanks}\naccept: */*`, /^HTTP\/1.1 400 /],
    [`x:${blanks}\0`, /^HTTP\/1.1 400 /],
    [`x:${blanks}a b \t`, /^HTTP\/1.1 200 .*<a b>$/s],
    [`connection: a${blanks}b , close`, /^HTTP\/1.1 200 .*connection: close/s],
  ] as const) {
    const stream = connect();
    stream.receive(`GET / HTTP/1.1\r\nhost: a\r\n${field}\r\n\r\n`);
    assert.match(stream.written().toString(), expected);
  }
});

test("the request head is limited to exactly 16 KiB", (context) => {
  const { connect } = rig(context);
  const statusAt = (bytes: number): string => {
    const stream = connect();
    stream.receive(`${"GET / HTTP/1.1\r\nhost: a\r\ny: ".padEnd(bytes - 4, "y")}\r\n\r\n`);
    return stream.written().toString().slice(9, 12);
  };
  assert.deepEqual([16_383, 16_384, 16_385].map(statusAt), ["200", "200", "431"]);
});

test("a body in many small parts takes linear time", (context) => {
  // Concatenating on every part would copy 4 TB for these 32 MiB.
  const length = 32 * 1024 * 1024;
  const stream = rig(context, { maxBodyBytes: length }).connect();
  stream.receive(`POST / HTTP/1.1\r\nhost: a\r\ncontent-length: ${length}\r\n\r\n`);
  const part = Buffer.alloc(128);
  for (let sent = 0; sent < length; sent += part.length) stream.receive(part);
  assert.match(stream.written().toString(), new RegExp(`<${length}>$`));
});

test("Expect: 100-continue is answered, unless the body will be refused", async (context) => {
  const { connect, peer } = rig(context, { maxBodyBytes: 5 });
  const expecting = (length: number): DirectStream => {
    const stream = connect();
    stream.receive(`POST / HTTP/1.1\r\nhost: a\r\nexpect: 100-Continue\r\ncontent-length: ${length}\r\n\r\n`);
    return stream;
  };
  const fitting = expecting(5);
  assert.equal(fitting.written().toString(), "HTTP/1.1 100 Continue\r\n\r\n");
  fitting.receive("hello");
  assert.match(fitting.written().toString(), /\r\n\r\nHTTP\/1.1 200 .*<5>$/s);
  assert.match(expecting(6).written().toString(), /^HTTP\/1.1 413 /);
  const http2 = peer();
  http2.headers(1, [...PLAIN, "expect", "100-continue"], false);
  assert.deepEqual((await http2.frame(({ streamId }) => streamId === 1)).fields, [":status", "100"]);
  http2.headers(3, [...PLAIN, "expect", "100-continue", "content-length", "6"], false);
  assert.match(await ending(http2, 3), /^:status=413 /);
});

test("connections beyond the limit are closed, with one warning a minute", (context) => {
  const clock = new ManualClock();
  const warnings: string[] = [];
  const trace = { ...SILENT, warn: (text: string) => void warnings.push(text) };
  const { connect } = rig(context, { clock, trace, maxConnections: 1 });
  assert.deepEqual([connect().isDestroyed, connect().isDestroyed, connect().isDestroyed], [false, true, true]);
  clock.nowMs += 60_000;
  connect();
  assert.deepEqual(warnings, Array(2).fill("too many connections; refusing new ones"));
});

test("a connection beyond the limit gets one probe served, and nothing else", (context) => {
  const { connect } = rig(context, { maxConnections: 1, isProbe: ({ path }) => path === "/probe" });
  const get = (path: string): string => `GET ${path} HTTP/1.1\r\nhost: a\r\n\r\n`;
  connect();
  for (const [input, responses] of [
    [get("/probe") + get("/probe"), 1],
    [get("/other") + get("/probe"), 0],
    [PREFACE, 0],
  ] as const) {
    const stream = connect();
    stream.receive(input);
    assert.equal(stream.written().toString().split("200 OK").length - 1, responses);
    assert.ok(stream.isEnded);
  }
});

test("silent connections beyond the limit are bounded, and lock out neither probes nor later clients", (context) => {
  const { connect, server } = rig(context, { maxConnections: 1, isProbe: () => true });
  const client = connect();
  const silent = Array.from({ length: 2 * EXCESS_CONNECTIONS_MAX }, connect);
  assert.equal(silent.filter(({ isDestroyed }) => !isDestroyed).length, EXCESS_CONNECTIONS_MAX);
  const probe = connect();
  probe.receive("GET / HTTP/1.0\r\n\r\n");
  assert.match(probe.written().toString(), /200 OK/);
  client.close();
  const next = connect();
  next.receive(PREFACE);
  assert.ok(!next.isEnded);
  void server.close(0);
  assert.ok(silent.every(({ isDestroyed }) => isDestroyed));
});

test("a connection that closes after its response waits for a slow reader", (context) => {
  const stream = rig(context).connect();
  stream.isStalled = true;
  stream.receive("GET / HTTP/1.0\r\n\r\n");
  assert.ok(!stream.isEnded);
  stream.drain();
  assert.ok(stream.isEnded);
});

test("complete messages without END_STREAM count against the limit on incomplete requests", async (context) => {
  for (const body of [message("z".repeat(400)), compressed(gzipSync("z".repeat(400)))]) {
    const peer = rig(context, { connectionQueueBytes: 1_000 }).peer();
    for (const id of [1, 3, 5]) {
      peer.headers(id, GZIP, false);
      peer.send(FrameType.DATA, 0, id, body);
    }
    assert.match(await ending(peer, 5), /grpc-status=8 grpc-message=too many incomplete requests/);
    peer.send(FrameType.DATA, Flag.END_STREAM, 1);
    assert.match(await ending(peer, 1), /grpc-status=0/);
  }
  const peer = rig(context, { connectionQueueBytes: 1_000 }).peer();
  assert.match(await call(peer, 1, PLAIN, Buffer.alloc(1_001)), /^:status=429 /);
});

test("a truncated or missing request fails the stream and cancels its handler", async (context) => {
  const { server, peer: connect } = rig(context);
  let cancelled = 0;
  server.streaming(EXPAND, (stream) => stream.receive({ message() {}, ended() {}, cancelled: () => cancelled++ }));
  const peer = connect();
  const expand = REQUEST.map((text) => (text === ECHO.path ? EXPAND.path : text));
  assert.match(await call(peer, 1, expand, message("ab").subarray(0, 6)), /grpc-status=13 .*inside a message/);
  assert.match(await call(peer, 3, expand, Buffer.alloc(0)), /grpc-status=13 .*message is missing/);
  assert.equal(cancelled, 2);
});

test("gzip is decompressed up to the request limit", async (context) => {
  const { peer: connect, requests } = rig(context, { maxRequestBytes: 1_000 });
  const peer = connect();
  const zipped = (length: number): Buffer => compressed(gzipSync(Buffer.alloc(length)));
  assert.match(await call(peer, 1, GZIP, zipped(1_000)), /grpc-status=0/);
  assert.match(await call(peer, 3, GZIP, message("plain")), /grpc-status=0/);
  assert.match(await call(peer, 5, GZIP, zipped(1_001)), /grpc-status=8 .*after decompression larger than max 1000/);
  assert.match(await call(peer, 7, GZIP, compressed(Buffer.from("no gzip"))), /grpc-status=13 .*failed to decompress/);
  assert.match(await call(peer, 9, [...REQUEST, "grpc-encoding", "zstd"], zipped(1)), /grpc-status=12/);
  assert.deepEqual(requests, [1_000, 5]);
});

test("highly compressed requests yield to the event loop, and none is lost", async (context) => {
  const { connect, requests } = rig(context);
  const stream = connect();
  const lengths = [1, 2, 3, 4, 5].map((n) => 1_000_000 + n);
  const calls = lengths.map((length, i) =>
    Buffer.concat([
      frameOf(FrameType.HEADERS, Flag.END_HEADERS, 2 * i + 1, blockOf(GZIP)),
      frameOf(FrameType.DATA, Flag.END_STREAM, 2 * i + 1, compressed(gzipSync(Buffer.alloc(length)))),
    ]),
  );
  const bytes = Buffer.concat([PREFACE, frameOf(FrameType.SETTINGS, 0, 0), ...calls]);
  stream.receive(bytes.subarray(0, 3_000));
  stream.receive(bytes.subarray(3_000));
  for (let served = 1; served <= lengths.length; served++) {
    assert.deepEqual([requests, stream.isPaused], [lengths.slice(0, served), true]);
    await turn();
  }
  assert.ok(!stream.isPaused);
});

test("a failed assertion in a handler or an encoder fails that call only", async (context) => {
  const { server, errors, peer: connect } = rig(context);
  const streams: ServerStream<Uint8Array, Uint8Array>[] = [];
  const encode = (): never => {
    throw BUG;
  };
  server.streaming({ ...CHAT, response: { ...CHAT.response, encode } }, (stream) => void streams.push(stream));
  const peer = connect();
  const chat = REQUEST.map((text) => (text === ECHO.path ? CHAT.path : text));
  peer.headers(1, chat, false);
  assert.match(await call(peer, 3, REQUEST, message("bug")), /grpc-status=13 grpc-message=internal error/);
  streams[0]?.send(Buffer.of(1));
  assert.match(await ending(peer, 1), /grpc-status=13/);
  assert.match(await call(peer, 5, REQUEST, message("fine")), /grpc-status=0/);
  assert.deepEqual(errors, Array(2).fill("gRPC handler failed: AssertionError: a bug {}"));
});

test("an exception while a response is written aborts only that response", async (context) => {
  const { server, errors, connect, peer } = rig(context);
  const begin = (): never => {
    throw BUG;
  };
  server.http1(({ path }) => {
    const response = { status: 200, body: { begin } };
    return path === "/now" ? response : Promise.resolve(response);
  });
  for (const path of ["/now", "/later"]) {
    const stream = connect();
    stream.receive(`GET ${path} HTTP/1.1\r\nhost: a\r\n\r\n`);
    await turn();
    assert.ok(stream.isDestroyed, path);
  }
  const http2 = peer();
  http2.headers(1, PLAIN, true);
  assert.equal(await http2.reset(1), 2);
  assert.match(await call(http2, 3, REQUEST, message("fine")), /grpc-status=0/);
  assert.equal(errors.length, 3);
});

test("a failed assertion propagates without survivesAssertions, as on the peer server", (context) => {
  const stream = rig(context, { survivesAssertions: false }).connect();
  stream.receive(Buffer.concat([PREFACE, frameOf(FrameType.SETTINGS, 0, 0)]));
  stream.receive(frameOf(FrameType.HEADERS, Flag.END_HEADERS, 1, blockOf(REQUEST)));
  assert.throws(() => stream.receive(frameOf(FrameType.DATA, Flag.END_STREAM, 1, message("bug"))), BUG);
});

slowTest("many small responses that waited for a window are sent in linear time", (context) => {
  const { server, connect } = rig(context);
  // Calling `Array.shift` for each message would copy 4 TB.
  const count = 500_000;
  const nothing = new Uint8Array(0);
  server.streaming(CHAT, (stream) => {
    for (let i = 0; i < count; i++) stream.send(nothing);
  });
  const stream = connect();
  const chat = blockOf(REQUEST.map((text) => (text === ECHO.path ? CHAT.path : text)));
  stream.receive(Buffer.concat([PREFACE, frameOf(FrameType.SETTINGS, 0, 0), frameOf(FrameType.HEADERS, 4, 1, chat)]));
  for (const id of [0, 1]) stream.receive(frameOf(FrameType.WINDOW_UPDATE, 0, id, Buffer.of(1, 0, 0, 0)));
  assert.ok(stream.written().length > 5 * count);
});

test("Queue behaves like an array with push and shift", async () => {
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: -150, max: 150 }), { maxLength: 12 }), (steps) => {
      const queue = new Queue<number>();
      const model: number[] = [];
      for (const step of steps) {
        for (let i = 0; i < step; i++) queue.push(model[model.push(i) - 1] as number);
        for (let i = 0; i > step; i--) assert.equal(queue.shift(), model.shift());
        assert.deepEqual([queue.length, queue.first], [model.length, model[0]]);
      }
    }),
  );
});
