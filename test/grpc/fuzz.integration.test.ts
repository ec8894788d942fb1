/**
 * Fuzzes HTTP/1.1, HTTP/2 and HPACK with valid input that is randomly mutated and fragmented. Nothing may throw, output
 * must be bounded by input, and no timer or call may outlive its connection.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { gunzip } from "../../src/env/node/gzip.ts";
import { GrpcConnection } from "../../src/grpc/connection.ts";
import { Flag, FrameParser, FrameType, PREFACE } from "../../src/grpc/frames.ts";
import { readRequestHead, readResponseHead } from "../../src/grpc/heads.ts";
import { HpackDecoder, HpackEncoder, HpackError } from "../../src/grpc/hpack.ts";
import type { Interceptor } from "../../src/grpc/interceptors.ts";
import { GrpcServer } from "../../src/grpc/server.ts";
import fc from "../support/fast-check.ts";
import { ManualClock } from "../support/manual-clock.ts";
import { mutated, mutations, split } from "../support/mutations.ts";
import { blockOf, DirectStream, errorTrace, frameOf, turn } from "./direct.ts";
import { CHAT, ECHO, EXPAND } from "./echo.ts";
import { message, REQUEST } from "./raw-peer.ts";

const cuts = fc.array(fc.nat(), { maxLength: 12 });

/** Feeds a new server the parts, then closes the connection. Returns what the server wrote. */
async function serve(parts: readonly Buffer[]): Promise<Buffer> {
  const clock = new ManualClock();
  const { trace, errors } = errorTrace();
  let openCalls = 0;
  let calls = 0;
  const counter: Interceptor = () => ({
    started: () => openCalls++,
    admit: () => (calls++ % 2 === 0 ? null : Promise.resolve(null)),
    ended: () => openCalls--,
  });
  const limits = { maxRequestBytes: 200, maxConcurrentStreams: 3 };
  const server = new GrpcServer({ trace, clock, gunzip, ...limits, interceptors: [counter] });
  let openStreams = 0;
  server.unary(ECHO, (request) => (request.length % 2 === 0 ? request : Promise.resolve(request)));
  for (const method of [CHAT, EXPAND])
    server.streaming(method, (stream) => {
      openStreams++;
      stream.receive({
        message: (request) => void stream.send(request),
        ended() {},
        cancelled: () => void openStreams--,
      });
    });
  server.http1(({ method, path, headers, body }) => {
    const response = { status: 200, body: JSON.stringify([method, path, [...headers], Buffer.from(body).toString()]) };
    return path === "/later" ? Promise.resolve(response) : response;
  });
  const stream = new DirectStream();
  server.accept(stream);
  for (const part of parts) stream.receive(part);
  do await turn();
  while (stream.isPaused && !stream.isEnded);
  stream.close();
  await server.close(0);
  assert.deepEqual(errors, []);
  assert.ok(!clock.hasTimers, "no timer is left");
  assert.equal(openCalls, 0, "every call ends exactly once");
  assert.equal(openStreams, 0, "every stream handler is cancelled");
  const reply = stream.written();
  assert.ok(reply.length <= 1_000 + 50 * Buffer.concat(parts).length, "the reply is bounded by the input");
  return reply;
}

const field = fc.constantFrom(
  "host: b",
  "connection: close",
  "connection: a , keep-alive",
  "expect: 100-continue",
  "content-length: 3",
  "transfer-encoding: chunked",
  "x:",
  "x: \t y \t ",
  `x: ${"y".repeat(6_000)}`,
);
const http1Request = fc
  .tuple(
    fc.constantFrom("GET /", "GET /later?a=%zz", "POST /", "POST http://a/later", "HEAD /", "\r\nOPTIONS /"),
    fc.constantFrom("1.1", "1.1", "1.0"),
    fc.array(field, { maxLength: 3 }),
    fc.constantFrom(
      "\r\n",
      "content-length: 5\r\n\r\nhello",
      "transfer-encoding: chunked\r\n\r\n2;a=b\r\nhe\r\n3\r\nllo\r\n0\r\nt: 1\r\n\r\n",
      `transfer-encoding: chunked\r\n\r\n${`64\r\n${"z".repeat(100)}\r\n`.repeat(2)}0\r\n\r\n`,
    ),
  )
  .map(([line, version, fields, rest]) => [`${line} HTTP/${version}`, "host: a", ...fields, rest].join("\r\n"));

test("HTTP/1.1: the responses do not depend on how the bytes are split", async () => {
  const requests = fc.array(http1Request, { minLength: 1, maxLength: 3 });
  await fc.assert(
    fc.property(requests, mutations, cuts, async (texts, changes, at) => {
      const bytes = mutated(Buffer.from(texts.join(""), "latin1"), changes);
      const whole = await serve([bytes]);
      assert.equal((await serve(split(bytes, at))).toString("latin1"), whole.toString("latin1"));
    }),
    { numRuns: 400 },
  );
});

const uint32 = fc.constantFrom(0, 1, 5, 16_384, 65_535, 2 ** 31 - 1, 2 ** 32 - 1).map((value) => {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
});
const gzipped = (text: string): Buffer => {
  const body = gzipSync(text);
  return Buffer.concat([Buffer.of(1, 0, 0, 0, body.length), body]);
};
const data = fc.constantFrom(
  message(""),
  message("a"),
  message("ab").subarray(0, 6),
  message("z".repeat(201)),
  gzipped("abc"),
  gzipped("z".repeat(201)),
  Buffer.alloc(0),
);
const extraFields = fc.subarray([
  ["grpc-timeout", "5m"],
  ["grpc-encoding", "gzip"],
  ["content-length", "6"],
  ["expect", "100-continue"],
]);
const requestBlock = fc
  .tuple(fc.constantFrom(ECHO.path, CHAT.path, EXPAND.path, "/later"), extraFields)
  .map(([path, more]) => {
    const fields = REQUEST.map((text) => (text === ECHO.path ? path : text));
    return blockOf([...(path === "/later" ? fields.slice(0, 8) : fields), ...more.flat()]);
  });
const responseBlock = fc
  .constantFrom(
    [":status", "200", "content-type", "application/grpc"],
    [":status", "100"],
    [":status", "503"],
    ["grpc-status", "0"],
    ["grpc-status", "5", "grpc-message", "%zz%41"],
  )
  .map(blockOf);

/** Generates frames for three streams and the connection, mostly in an order that passes the initial checks. */
function framesWith(block: fc.Arbitrary<Buffer>): fc.Arbitrary<Buffer> {
  const id = fc.constantFrom(1, 3, 5);
  const end = fc.constantFrom(0, Flag.END_STREAM);
  const setting = fc.tuple(fc.nat(7), uint32).map(([name, value]) => Buffer.concat([Buffer.of(0, name), value]));
  const anything = fc.tuple(fc.nat(10), fc.nat(255), fc.nat(7), fc.uint8Array({ maxLength: 12 }));
  const frame = fc.oneof(
    { weight: 8, arbitrary: fc.tuple(fc.constant(FrameType.DATA), end, id, data) },
    { weight: 2, arbitrary: fc.tuple(fc.constant(FrameType.HEADERS), fc.constantFrom(4, 5, 5, 0), id, block) },
    fc.tuple(fc.constantFrom(FrameType.RST_STREAM, FrameType.WINDOW_UPDATE), fc.constant(0), id, uint32),
    fc.tuple(fc.constant(FrameType.SETTINGS), fc.constant(0), fc.constant(0), setting),
    anything,
  );
  return fc
    .tuple(block, block, block, fc.array(frame, { maxLength: 12 }))
    .map(([a, b, c, frames]) =>
      Buffer.concat([
        frameOf(FrameType.SETTINGS, 0, 0),
        ...[a, b, c].map((each, i) => frameOf(FrameType.HEADERS, Flag.END_HEADERS, 2 * i + 1, each)),
        ...frames.map(([type, flags, streamId, payload]) => frameOf(type, flags, streamId, payload)),
      ]),
    );
}

test("HTTP/2: a server writes only complete frames, whatever it receives", async () => {
  await fc.assert(
    fc.property(framesWith(requestBlock), mutations, cuts, async (frames, changes, at) => {
      const reply = await serve([PREFACE, ...split(mutated(frames, changes), at)]);
      let framedBytes = 0;
      const parser = new FrameParser(16_384, {
        frame: (_type, _flags, _id, _bytes, start, end) => {
          framedBytes += 9 + end - start;
        },
      });
      parser.push(reply);
      assert.equal(framedBytes, reply.length);
    }),
    { numRuns: 800 },
  );
});

test("HTTP/2: a client ends each call exactly once, whatever its server sends", async () => {
  await fc.assert(
    fc.property(framesWith(responseBlock), mutations, cuts, async (frames, changes, at) => {
      const clock = new ManualClock();
      const stream = new DirectStream();
      const connection = new GrpcConnection(stream, { clock });
      const ended: number[] = [];
      connection.unary(ECHO, Buffer.of(1), { timeoutMs: 50 }, () => ended.push(1));
      connection.unary(ECHO, Buffer.alloc(70_000), {}, () => ended.push(3));
      connection.stream(CHAT, {}, { message() {}, closed: () => ended.push(5) }).send(Buffer.of(1));
      for (const part of split(mutated(frames, changes), at)) stream.receive(part);
      stream.close();
      await turn();
      assert.deepEqual(ended.sort(), [1, 3, 5]);
      assert.ok(!clock.hasTimers, "no timer is left");
    }),
    { numRuns: 400 },
  );
});

test("HPACK: a damaged block is refused or decoded within the limits of the list and the table", async () => {
  const text = fc.oneof(fc.constantFrom(":path", "te", "grpc-timeout", " ".repeat(300)), fc.string({ minLength: 1 }));
  const blocks = fc.array(fc.tuple(fc.array(fc.tuple(text, text), { maxLength: 8 }), mutations), { maxLength: 6 });
  await fc.assert(
    fc.property(blocks, (steps) => {
      const encoder = new HpackEncoder(1_024);
      const decoder = new HpackDecoder({
        tableMaxBytes: 1_024,
        listMaxBytes: 1_000,
        interpret: (fields, tooLarge) => {
          assert.ok(fields.join("").length + 16 * fields.length <= 1_000);
          return [readRequestHead(fields, tooLarge), readResponseHead(fields, tooLarge)];
        },
      });
      for (const [fields, changes] of steps) {
        for (const [name, value] of fields) encoder.field(name, value, "index");
        const block = mutated(encoder.finish(), changes);
        try {
          decoder.decode(block, 0, block.length);
        } catch (error) {
          if (error instanceof HpackError) return;
          throw error;
        }
        assert.ok(decoder.tableBytes <= 1_024);
      }
    }),
    { numRuns: 300 },
  );
});
