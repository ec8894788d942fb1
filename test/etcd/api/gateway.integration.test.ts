/** Tests the JSON gateway with scripted handlers and clients that stall, disconnect or request large responses. */
import assert from "node:assert/strict";
import http2 from "node:http2";
import { type TestContext, test } from "node:test";
import type { Pieces } from "../../../src/base/codec.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { withGateway } from "../../../src/etcd/api/gateway.ts";
import { GrpcServer, type GrpcServerOptions, type ServerStream } from "../../../src/grpc/server.ts";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import {
  LeaseKeepAliveResponse,
  PutResponse,
  RangeResponse,
  type WatchRequest,
  WatchResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { Event, KeyValue } from "../../../src/proto/gen/mvccpb.ts";
import { KV, Lease, Watch } from "../../../src/proto/gen/rpc.ts";
import { toJson } from "../../../src/proto/json.ts";
import { DirectStream, errorTrace, turn } from "../../grpc/direct.ts";
import { ManualClock } from "../../support/manual-clock.ts";

interface Rig {
  readonly server: GrpcServer;
  readonly clock: ManualClock;
  readonly errors: readonly string[];
  readonly watches: readonly ServerStream<WatchRequest, WatchResponse>[];
  /** Sends a request on a new connection. */
  post(path: string, body: string, headers?: string): DirectStream;
}

const MIB = 1024 * 1024;
const KV_OF_A_MIB = KeyValue.create({ key: Buffer.from("k"), value: Buffer.alloc(MIB, 7) });
const RANGE_OF_A_MIB = RangeResponse.create({ kvs: [KV_OF_A_MIB] });

function rig(context: TestContext, options: Partial<GrpcServerOptions> = {}): Rig {
  const clock = new ManualClock();
  const { trace, errors } = errorTrace();
  const server = new GrpcServer({ trace, clock, survivesAssertions: true, ...options });
  server.http1(
    withGateway(
      server,
      () => ({ status: 404, body: "" }),
      () => false,
    ),
  );
  const watches: ServerStream<WatchRequest, WatchResponse>[] = [];
  server.streaming(Watch.Watch, (stream) => void watches.push(stream));
  server.unary(KV.Put, () => PutResponse.create());
  const post = (path: string, body: string, headers = ""): DirectStream => {
    const stream = new DirectStream();
    server.accept(stream);
    context.after(() => stream.close());
    stream.receive(requestText(path, body, headers));
    return stream;
  };
  return { server, clock, errors, watches, post };
}

function requestText(path: string, body: string, headers = ""): string {
  return `POST /v3/${path} HTTP/1.1\r\nhost: a\r\n${headers}content-length: ${body.length}\r\n\r\n${body}`;
}

async function until(condition: () => boolean): Promise<void> {
  for (let turns = 0; !condition(); turns++) {
    assert.ok(turns < 10_000, `never: ${condition}`);
    await turn();
  }
}

/** Waits for the connection's only response and returns it as "STATUS BODY". */
async function responseOf(stream: DirectStream): Promise<string> {
  await until(() => /content-length|\r\n0\r\n\r\n$/.test(stream.written().toString()));
  const text = stream.written().toString();
  const body = text.slice(text.indexOf("\r\n\r\n") + 4);
  const chunks = body.split("\r\n").filter((_, i) => i % 2 === 1);
  return `${text.slice(9, 12)} ${text.includes("transfer-encoding: chunked") ? chunks.join("") : body}`;
}

/** Registers a Range handler that responds with these encoded pieces. */
function servePieces(server: GrpcServer, pieces: readonly Uint8Array[], done: Pieces["done"] = null): void {
  const message = { pieces, length: pieces.reduce((sum, piece) => sum + piece.length, 0), done };
  const response = { ...KV.Range.response, pieces: () => message };
  server.unary({ ...KV.Range, response }, () => Promise.resolve(RangeResponse.create()));
}

async function connectHttp2(context: TestContext, server: GrpcServer): Promise<http2.ClientHttp2Session> {
  const listener = await nodeStreams.listen({ host: "127.0.0.1", port: 0 }, (stream) => server.accept(stream));
  const session = http2.connect(`http://127.0.0.1:${listener.address.port}`);
  context.after(async () => {
    session.destroy();
    await listener.close();
  });
  return session;
}

async function postHttp2(session: http2.ClientHttp2Session, path: string, headers = {}): Promise<string> {
  const stream = session.request({ ":method": "POST", ":path": `/v3/${path}`, ...headers }).end("{}");
  let status = 0;
  stream.on("response", (head) => {
    status = head[":status"] as number;
  });
  const body = Buffer.concat(await stream.toArray()).toString();
  return `${status} ${body}`;
}

test("a response larger than any string is converted only as fast as its client reads", async (context) => {
  const { server, errors, post } = rig(context);
  let piecesDone = 0;
  servePieces(server, Array(1_000).fill(RangeResponse.encode(RANGE_OF_A_MIB)), () => piecesDone++);
  const stream = post("kv/range", "{}");
  stream.isStalled = true;
  for (let round = 0; round < 50; round++) {
    await until(() => stream.queuedBytes > 1_000);
    await turn();
    assert.ok(stream.queuedBytes < 200_000, "one slice waits for the client");
    stream.drain();
    stream.isStalled = true;
  }
  assert.equal(piecesDone, 2, "buffers are released as the response is sent");
  assert.equal(await responseOf(post("kv/put", "{}")), "200 {}");
  assert.deepEqual(errors, []);
});

test("a large response arrives whole over HTTP/1.1 and HTTP/2, and the connection stays usable", async (context) => {
  const { server, post } = rig(context);
  servePieces(server, Array(2).fill(RangeResponse.encode(RANGE_OF_A_MIB)));
  const expected = `200 ${toJson(RangeResponse, RangeResponse.create({ kvs: [KV_OF_A_MIB, KV_OF_A_MIB] }))}`;
  const stream = post("kv/range", "{}");
  assert.ok((await responseOf(stream)) === expected);
  stream.receive(requestText("kv/put", "{}"));
  await until(() => stream.written().toString().endsWith("\r\n\r\n{}"));
  assert.ok((await postHttp2(await connectHttp2(context, server), "kv/range")) === expected);
});

test("conversion yields to the event loop every 10 ms, however fast the client reads", async (context) => {
  const { server, clock, post } = rig(context);
  const piece = RangeResponse.encode(RangeResponse.create({ kvs: [KeyValue.create({ value: Buffer.alloc(60_000) })] }));
  servePieces(server, Array(100).fill(piece), () => clock.nowMs++);
  post("kv/range", "{}");
  let beforeMs = 0;
  await until(() => {
    assert.ok(clock.nowMs - beforeMs <= 11, `${clock.nowMs - beforeMs} ms in one turn`);
    beforeMs = clock.nowMs;
    return clock.nowMs === 100;
  });
});

test("200 stalled watchers each hold one response, and other clients are served", async (context) => {
  const { watches, post } = rig(context, { maxConcurrentStreams: 100 });
  const streams = Array.from({ length: 200 }, () => post("watch", "{}"));
  const encoded = WatchResponse.encode(WatchResponse.create({ events: [Event.create({ kv: KV_OF_A_MIB })] }));
  for (const stream of streams) stream.isStalled = true;
  assert.equal(watches.length, 200);
  for (const watch of watches) assert.ok(!watch.sendEncoded({ pieces: [encoded], length: encoded.length, done: null }));
  await until(() => streams.every(({ queuedBytes }) => queuedBytes > 1_000));
  assert.equal(await responseOf(post("kv/put", "{}")), "200 {}");
  assert.ok(streams.every(({ queuedBytes }) => queuedBytes < 200_000));
  const [reader, leaver] = streams as [DirectStream, DirectStream];
  let drains = 0;
  watches[0]?.receive({ message() {}, ended() {}, cancelled() {}, drained: () => drains++ });
  reader.drain();
  leaver.close();
  await until(() => drains === 1);
  assert.deepEqual(
    watches.slice(0, 3).map(({ cancelled }) => cancelled),
    [false, true, false],
  );
});

test("unread responses count against their own connection, until they are read or cancelled", async (context) => {
  const { server, post } = rig(context, { connectionQueueBytes: MIB });
  servePieces(server, Array(2).fill(RangeResponse.encode(RANGE_OF_A_MIB)));
  const session = await connectHttp2(context, server);
  const unread = session.request({ ":method": "POST", ":path": "/v3/kv/range" }).end("{}");
  await new Promise((resolve) => unread.on("response", resolve));
  assert.match(await postHttp2(session, "kv/put"), /^503 .*unread responses on this connection/);
  assert.equal(await responseOf(post("kv/put", "{}")), "200 {}");
  await new Promise<void>((resolve) => unread.resume().close(http2.constants.NGHTTP2_CANCEL, resolve));
  assert.equal(await postHttp2(session, "kv/put"), "200 {}");
});

test("metadata, timeout and the client's address reach the handler", async (context) => {
  const { server, clock, post } = rig(context);
  const seen: unknown[] = [];
  server.unary(KV.Range, (_, { metadata, timeoutMs, remote }) => {
    seen.push([Object.fromEntries(metadata), timeoutMs, remote.split(":")[0]]);
    return timeoutMs === 500 ? new Promise(() => {}) : RangeResponse.create();
  });
  const headers = "Grpc-Metadata-Hasleader: true\r\nAuthorization: t\r\nToken: no\r\nGrpc-Timeout: 500m\r\n";
  const waiting = post("kv/range", "{}", headers);
  clock.advance(500);
  assert.match(await responseOf(waiting), /^504 \{"code":4,/);
  await postHttp2(await connectHttp2(context, server), "kv/range", {
    "grpc-metadata-token": "t",
    "grpc-timeout": "2S",
  });
  assert.equal(await responseOf(post("kv/range", "{}", "grpc-timeout: 0S\r\n")), "200 {}");
  assert.match(await responseOf(post("kv/range", "{}", "grpc-timeout: soon\r\n")), /^400 .*invalid grpc-timeout: soon/);
  assert.deepEqual(seen, [
    [{ hasleader: "true", authorization: "t" }, 500, "client"],
    [{ token: "t" }, 2_000, "127.0.0.1"],
    [{}, null, "client"],
  ]);
});

test("a stream's requests are parsed as its handler consumes them, and a malformed one ends it", async (context) => {
  const { server, post } = rig(context);
  let received = 0;
  let resume = (): void => {};
  server.streaming(Lease.LeaseKeepAlive, (stream) => {
    resume = () => stream.resume();
    stream.receive({
      message: ({ id }) => {
        if (++received === 100) stream.pause();
        stream.send(LeaseKeepAliveResponse.create({ id }));
      },
      ended: () => stream.end(),
      cancelled() {},
    });
  });
  const line = '{"result":{"ID":"5"}}\n';
  const many = post("lease/keepalive", '{"ID":5}'.repeat(640));
  await until(() => many.written().length > 100 * line.length);
  assert.equal(received, 128);
  resume();
  assert.equal(await responseOf(many), `200 ${line.repeat(640)}`);
  assert.match(await responseOf(post("lease/keepalive", '{"ID":5}\n{"ID":')), /^400 \{"code":3,/);
  assert.equal(received, 640, "nothing of a short malformed body is served");
  const late = await responseOf(post("lease/keepalive", `${'{"ID":5} '.repeat(70)}?`));
  assert.match(late, /^200 (\{"result":.*\n){64}\{"error":\{"code":3,.*\}\}\n$/);
});

test("responses of a stream that are ready together each get their own HTTP chunk", async (context) => {
  const { post, watches } = rig(context);
  const stream = post("watch", "{}");
  await until(() => watches.length === 1);
  watches[0]?.send(WatchResponse.create({ created: true }));
  watches[0]?.send(WatchResponse.create({ canceled: true }));
  await until(() => stream.written().includes("canceled"));
  const parts = stream.written().toString().split("\r\n");
  assert.deepEqual(
    parts.filter((part) => part.startsWith("{")),
    ['{"result":{"created":true}}\n', '{"result":{"canceled":true}}\n'],
  );
});

test("a stream's error is a separate JSON line, even before the first response", async (context) => {
  const { watches, post } = rig(context);
  const [refused, broken] = [post("watch", "{}"), post("watch", "{}")];
  watches[1]?.send(WatchResponse.create({ created: true }));
  for (const watch of watches) watch.abort(new GrpcError(StatusCode.UNAVAILABLE, "no leader"));
  const error = '{"error":{"code":14,"message":"no leader"}}\n';
  assert.equal(await responseOf(refused), `503 ${error}`);
  assert.equal(await responseOf(broken), `200 {"result":{"created":true}}\n${error}`);
});

test("gRPC's size limit applies to the protobuf message, not to its JSON", async (context) => {
  const { post } = rig(context, { maxRequestBytes: 102, maxBodyBytes: 1_000 });
  const put = (bytes: number): DirectStream => post("kv/put", `{"value":"${Buffer.alloc(bytes).toString("base64")}"}`);
  assert.equal(await responseOf(put(100)), "200 {}");
  assert.match(await responseOf(put(101)), /^429 .*larger than max \(103 vs. 102\)/);
});

test("a response that cannot be converted is a 500, or is aborted once it has begun", async (context) => {
  const garbage = Buffer.of(0xff);
  const small = rig(context);
  servePieces(small.server, [garbage]);
  assert.match(await responseOf(small.post("kv/range", "{}")), /^500 /);
  const large = rig(context);
  servePieces(large.server, [RangeResponse.encode(RANGE_OF_A_MIB), garbage]);
  const stream = large.post("kv/range", "{}");
  await until(() => stream.isDestroyed);
  assert.ok(!stream.written().toString().endsWith("0\r\n\r\n"));
  assert.deepEqual([small.errors.length, large.errors.length], [1, 1]);
  assert.equal(await responseOf(large.post("kv/put", "{}")), "200 {}");
});
