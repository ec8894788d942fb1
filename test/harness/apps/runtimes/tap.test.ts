/** What the tap learns from a connection's bytes, however they are split. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { Flag, FrameType, PREFACE, writeFrameHeader } from "../../../../src/grpc/frames.ts";
import { CallMeter } from "../../../../src/harness/apps/metrics/call-meter.ts";
import type { TrafficEvent } from "../../../../src/harness/apps/model/traffic-events.ts";
import { Tap } from "../../../../src/harness/apps/runtimes/tap/tap.ts";
import * as pb from "../../../../src/proto/gen/etcdserverpb.ts";
import type { MessageCodec } from "../../../../src/proto/wire.ts";

function tapped() {
  const seen: string[] = [];
  const events: TrafficEvent[] = [];
  const tap = new Tap((event) => {
    events.push(event);
    if (event.kind === "leased") seen.push(`lease ${event.lease}`);
    if (event.kind === "wrote") seen.push("wrote");
  });
  const ofKind = (...kinds: string[]) => events.filter(({ kind }) => kinds.includes(kind));
  const watches = (): number => ofKind("watch-opened").length - ofKind("watch-closed").length;
  const respond = (bytes: Buffer): void => {
    for (const byte of bytes) tap.read("response", Buffer.of(byte));
  };
  return { tap, seen, respond, events, ofKind, watches };
}

function frame(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  const header = Buffer.alloc(9);
  writeFrameHeader(header, 0, payload.length, type, flags, stream);
  return Buffer.concat([header, payload]);
}

/** 0x04 starts a literal field with the name :path (RFC 7541, section 6.2.2). */
function call(stream: number, method: string): Buffer {
  const path = Buffer.from(`/etcdserverpb.${method}`);
  return frame(FrameType.HEADERS, Flag.END_HEADERS, stream, Buffer.concat([Buffer.of(0x04, path.length), path]));
}

function data<Message>(stream: number, codec: MessageCodec<Message>, fields: Partial<Message>): Buffer {
  const bytes = codec.encode(codec.create(fields));
  return frame(FrameType.DATA, 0, stream, Buffer.concat([Buffer.of(0, 0, 0, 0, bytes.length), bytes]));
}

test("a call above the last stream of a GOAWAY is neither a success nor an error", () => {
  const outcomes: string[] = [];
  const clock = { nowNs: 0 };
  const sink = { addCall: ({ outcome }) => outcomes.push(outcome), addOutage: () => undefined };
  const meter = new CallMeter("w-n1", () => clock.nowNs, sink);
  const tap = new Tap(() => undefined, meter.connect("n1"));
  const goAway = (lastId: number): Buffer => {
    const payload = Buffer.alloc(8);
    payload.writeUInt32BE(lastId);
    return frame(FrameType.GOAWAY, 0, 0, payload);
  };
  tap.read("request", Buffer.concat([PREFACE, call(1, "KV/Put")]));
  tap.read("response", goAway(2 ** 31 - 1));
  tap.read("request", Buffer.concat([call(3, "KV/Put"), call(5, "KV/Put")]));
  clock.nowNs += 1e9;
  tap.read("response", goAway(3));
  tap.read("request", call(7, "KV/Put"));
  tap.close();
  assert.deepEqual(outcomes, ["disconnected", "disconnected"]);
});

test("a call that the store could not serve has the store's message, in gRPC and in JSON", () => {
  const messages: string[] = [];
  const sink = { addCall: ({ message }) => messages.push(message), addOutage: () => undefined };
  const meter = new CallMeter("w-n1", () => 0, sink);
  const message = "etcdserver: leader changed";
  const text = (value: string): Buffer => Buffer.concat([Buffer.of(value.length), Buffer.from(value)]);
  const field = (name: string, value: string): Buffer => Buffer.concat([Buffer.of(0), text(name), text(value)]);
  const trailers = Buffer.concat([field("grpc-status", "14"), field("grpc-message", message)]);
  const grpc = new Tap(() => undefined, meter.connect("n1"));
  grpc.read("request", Buffer.concat([PREFACE, call(1, "KV/Range")]));
  grpc.read("response", frame(FrameType.HEADERS, Flag.END_HEADERS | Flag.END_STREAM, 1, trailers));
  const json = new Tap(() => undefined, meter.connect("n1"));
  const body = JSON.stringify({ code: 14, message });
  json.read("request", Buffer.from("POST /v3/kv/range HTTP/1.1\r\nContent-Length: 2\r\n\r\n{}"));
  json.read("response", Buffer.from(`HTTP/1.1 503 Unavailable\r\nContent-Length: ${body.length}\r\n\r\n${body}`));
  assert.deepEqual(messages, [message, message]);
});

test("in gRPC, only a response that shows a change counts as a write", () => {
  const { tap, seen, respond } = tapped();
  const calls = ["KV/Txn", "KV/DeleteRange", "KV/Range", "KV/Txn", "KV/Put"].map((name, i) => call(2 * i + 1, name));
  tap.read("request", Buffer.concat([PREFACE, ...calls]));
  const range = { response: { kind: "responseRange", value: pb.RangeResponse.create({}) } } as const;
  respond(data(1, pb.TxnResponse, { succeeded: true, responses: [range] }));
  respond(data(3, pb.DeleteRangeResponse, { deleted: 0 }));
  respond(data(5, pb.RangeResponse, { count: 1 }));
  assert.deepEqual(seen, []);
  const put = { response: { kind: "responsePut", value: pb.PutResponse.create({}) } } as const;
  const nested = { response: { kind: "responseTxn", value: pb.TxnResponse.create({ responses: [put] }) } } as const;
  respond(data(7, pb.TxnResponse, { succeeded: false, responses: [nested] }));
  respond(data(9, pb.PutResponse, {}));
  assert.deepEqual(seen, ["wrote", "wrote"]);
});

test("in gRPC, live leases and open watches are known", () => {
  const { watches, tap, seen, respond } = tapped();
  const calls = [call(1, "Lease/LeaseGrant"), call(3, "Lease/LeaseKeepAlive"), call(5, "Watch/Watch")];
  for (const byte of Buffer.concat([PREFACE, ...calls])) tap.read("request", Buffer.of(byte));
  respond(data(1, pb.LeaseGrantResponse, { id: -7n, ttl: 5 }));
  respond(data(3, pb.LeaseKeepAliveResponse, { id: 8n, ttl: 0 }));
  respond(data(3, pb.LeaseKeepAliveResponse, { id: 9n, ttl: 5 }));
  assert.deepEqual(seen, ["lease -7", "lease 9"]);
  for (const watchId of [0n, 1n]) respond(data(5, pb.WatchResponse, { watchId, created: true }));
  respond(data(5, pb.WatchResponse, { watchId: 0n, canceled: true }));
  assert.equal(watches(), 1);
  tap.read("request", frame(FrameType.RST_STREAM, 0, 5, Buffer.alloc(4)));
  assert.equal(watches(), 0);
});

test("a keepalive is known before its response, and one that cannot be decoded hides nothing else", () => {
  const grpc = tapped();
  const keepalive = data(1, pb.LeaseKeepAliveRequest, { id: 9n });
  grpc.tap.read("request", Buffer.concat([PREFACE, call(1, "Lease/LeaseKeepAlive"), keepalive]));
  const json = tapped();
  for (const body of ['{"ID":[]}', '{"ID":"9"}']) {
    const head = `POST /v3/lease/keepalive HTTP/1.1\r\nContent-Length: ${body.length}\r\n\r\n`;
    json.tap.read("request", Buffer.from(head + body));
  }
  for (const { events } of [grpc, json]) assert.deepEqual(events, [{ kind: "renewing", lease: 9n }]);
});

test("the gateway's JSON shows the same", () => {
  const { ofKind, tap, seen, respond } = tapped();
  const exchange = (path: string, body: string, status = 200): void => {
    tap.read("request", Buffer.from(`POST /v3/${path} HTTP/1.1\r\nContent-Length: 2\r\n\r\n{}`));
    respond(Buffer.from(`HTTP/1.1 ${status} X\r\nContent-Length: ${body.length}\r\n\r\n${body}`));
  };
  exchange("kv/put", '{"error":"etcdserver: no leader"}', 503);
  exchange("kv/txn", '{"responses":[{"response_delete_range":{}}]}');
  exchange("lease/keepalive", '{"result":{"ID":"5"}}');
  exchange("lease/timetolive", '{"ID":"6","TTL":"9"}');
  assert.deepEqual(seen, []);
  exchange("lease/grant", '{"header":{},"ID":"7587862072907184135","TTL":"10"}');
  exchange("kv/put", '{"header":{}}');
  exchange("kv/txn", '{"responses":[{"response_put":{}},{"response_put":{}}]}');
  exchange("watch", '{"result":{"created":true}}');
  assert.deepEqual([...seen, ofKind("watch-opened").length], ["lease 7587862072907184135", "wrote", "wrote", 1]);
});

test("a connection that cannot be parsed shows nothing but that", () => {
  const { tap, events, respond } = tapped();
  tap.read("request", Buffer.concat([PREFACE, call(1, "KV/Put"), frame(FrameType.CONTINUATION, 0, 1, Buffer.of())]));
  respond(data(1, pb.PutResponse, {}));
  assert.deepEqual(events, [{ kind: "unreadable", reason: "a connection that could not be parsed" }]);
});

/** The key "k" in base64. */
const K = "aw==";

/** Sends a request to the gateway, and a chunked response that stays open. Each byte has a chunk of its own. */
function posted(path: string, request: object, responses: readonly object[], status = 200) {
  const rig = tapped();
  const chunked = (text: string): string => `Transfer-Encoding: chunked\r\n\r\n${text.replace(/./gs, "1\r\n$&\r\n")}`;
  for (const byte of Buffer.from(`POST ${path} HTTP/1.1\r\n${chunked(JSON.stringify(request))}`))
    rig.tap.read("request", Buffer.of(byte));
  const body = chunked(responses.map((response) => JSON.stringify(response)).join("\n"));
  if (responses.length > 0) rig.respond(Buffer.from(`HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 ${status} X\r\n${body}`));
  return rig;
}

test("a transaction asks for a lock if it puts an absent key, or a compared key with a lease", () => {
  const asks = (condition: object, branch: string, lease = 0): boolean => {
    const txn = { compare: [{ key: K, ...condition }], [branch]: [{ request_put: { key: K, lease } }] };
    return posted("/v3/kv/txn", txn, []).ofKind("asked").length === 1;
  };
  assert.ok(asks({ target: "CREATE", create_revision: 0 }, "success"));
  assert.ok(asks({ result: "GREATER", version: 0 }, "failure"));
  assert.ok(asks({ target: "MOD", mod_revision: 7 }, "success", 5));
  assert.ok(!asks({ target: "MOD", mod_revision: 7 }, "success"));
  assert.ok(!asks({ target: "CREATE", create_revision: 0 }, "failure"));
  assert.ok(!asks({ key: "eA==", target: "CREATE", create_revision: 0 }, "success", 5));
});

test("only the branch that was taken has effects, and a lease's id stays exact", () => {
  const txn = {
    compare: [{ key: K }],
    success: [{ requestPut: { key: K, lease: "7587862072907184135" } }],
    failure: [{ requestDeleteRange: { key: K } }],
  };
  const effects = (result: object) =>
    posted("/v3beta/kv/txn", txn, [{ header: { revision: "9" }, ...result }]).ofKind("put", "deleted");
  assert.deepEqual(effects({ succeeded: true, responses: [{ response_put: {} }] }), [
    { kind: "put", key: "k", lease: 7587862072907184135n, revision: 9, asked: true, wasAbsent: true },
  ]);
  assert.deepEqual(effects({ responses: [{ response_delete_range: { deleted: "1" } }] }), [
    { kind: "deleted", key: "k", rangeEnd: "", revision: 9 },
  ]);
  assert.deepEqual(effects({ responses: [{ response_delete_range: {} }] }), []);
});

test("a Lock that is abandoned has asked, but has not got its key", () => {
  const { tap, events } = posted("/v3/lock/lock", { name: K, lease: 255 }, []);
  tap.close();
  assert.deepEqual(events, [
    { kind: "asked", key: "k/ff" },
    { kind: "queuing", key: "k/ff", lease: 255n },
    { kind: "deleting", key: "k/ff", rangeEnd: "" },
  ]);
});

test("a watch in JSON is open until it is cancelled or its connection ends", () => {
  const request = { create_request: { key: K, range_end: "bA==" } };
  const created = { result: { created: true } };
  const { tap, ofKind, watches } = posted("/v3/watch", request, [created]);
  assert.deepEqual(ofKind("watch-opened", "watch-closed"), [
    { kind: "watch-opened", watch: { key: "k", rangeEnd: "l" } },
  ]);
  tap.close();
  assert.equal(watches(), 0);
  assert.equal(
    posted("/v3/watch", request, [created, { result: { canceled: true, cancel_reason: '"{' } }]).watches(),
    0,
  );
});

test("a login, a health check, a status request and a denied request are not contact", () => {
  assert.deepEqual(posted("/v3/kv/range", {}, [{}]).events, [{ kind: "answered", traffic: "read" }]);
  assert.deepEqual(posted("/v3/kv/range", {}, [{ error: "permission denied" }], 403).events, []);
  assert.deepEqual(posted("/v3/auth/authenticate", { password: "secret" }, [{ token: "t" }]).events, []);
  for (const path of ["/health", "/v3/maintenance/status", "/v3/auth/status", "/v3/cluster/member/list"])
    assert.deepEqual(posted(path, {}, [{}]).events, [], path);
  assert.deepEqual(posted("/v3/maintenance/defragment", {}, [{}]).events, [{ kind: "answered", traffic: "other" }]);
  assert.deepEqual(
    posted("/v3/watch", { create_request: {} }, [{ result: { created: true, canceled: true } }]).events,
    [],
  );
  const { tap, respond, events } = tapped();
  tap.read("request", Buffer.concat([PREFACE, call(1, "KV/Range")]));
  respond(frame(FrameType.HEADERS, Flag.END_HEADERS | Flag.END_STREAM, 1, Buffer.of()));
  assert.deepEqual(events, []);
});

test("the v2 API, WebSocket and malformed JSON are reported as unreadable", () => {
  assert.equal(posted("/v2/keys/lock", {}, [{}]).ofKind("unreadable").length, 1);
  assert.equal(posted("/v3/watch", {}, [{}], 101).ofKind("unreadable").length, 1);
  const kinds = posted("/v3/kv/put", { key: 5 }, [{}]).events.map(({ kind }) => kind);
  assert.deepEqual(kinds, ["unreadable", "answered", "wrote"]);
});

test("a compressed request in a padded frame is read, also if the server speaks first", () => {
  const { tap, respond, events } = tapped();
  const message = gzipSync(pb.LeaseRevokeRequest.encode({ id: 7n }));
  const payload = Buffer.concat([Buffer.of(2, 1, 0, 0, 0, message.length), message, Buffer.of(9, 9)]);
  respond(frame(FrameType.SETTINGS, 0, 0, Buffer.of()));
  tap.read(
    "request",
    Buffer.concat([PREFACE, call(1, "Lease/LeaseRevoke"), frame(FrameType.DATA, Flag.PADDED, 1, payload)]),
  );
  assert.deepEqual(events, [{ kind: "revoking", lease: 7n }]);
});
