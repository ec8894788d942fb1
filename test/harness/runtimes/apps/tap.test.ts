/** What the tap learns from a connection's bytes, however they are split. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Flag, FrameType, PREFACE, writeFrameHeader } from "../../../../src/grpc/frames.ts";
import { Tap } from "../../../../src/harness/runtimes/apps/tap.ts";
import * as pb from "../../../../src/proto/gen/etcdserverpb.ts";
import type { MessageCodec } from "../../../../src/proto/wire.ts";

function tapped() {
  const seen: string[] = [];
  const tap = new Tap({ leased: (id) => seen.push(`lease ${id}`), wrote: () => seen.push("wrote") });
  const respond = (bytes: Buffer): void => {
    for (const byte of bytes) tap.read("response", Buffer.of(byte));
  };
  return { tap, seen, respond };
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
  const { tap, seen, respond } = tapped();
  const calls = [call(1, "Lease/LeaseGrant"), call(3, "Lease/LeaseKeepAlive"), call(5, "Watch/Watch")];
  for (const byte of Buffer.concat([PREFACE, ...calls])) tap.read("request", Buffer.of(byte));
  respond(data(1, pb.LeaseGrantResponse, { id: -7n, ttl: 5 }));
  respond(data(3, pb.LeaseKeepAliveResponse, { id: 8n, ttl: 0 }));
  respond(data(3, pb.LeaseKeepAliveResponse, { id: 9n, ttl: 5 }));
  assert.deepEqual(seen, ["lease -7", "lease 9"]);
  for (const watchId of [0n, 1n]) respond(data(5, pb.WatchResponse, { watchId, created: true }));
  respond(data(5, pb.WatchResponse, { watchId: 0n, canceled: true }));
  assert.equal(tap.watches, 1);
  tap.read("request", frame(FrameType.RST_STREAM, 0, 5, Buffer.alloc(4)));
  assert.equal(tap.watches, 0);
});

test("the gateway's JSON shows the same", () => {
  const { tap, seen, respond } = tapped();
  const exchange = (path: string, body: string, status = 200): void => {
    tap.read("request", Buffer.from(`POST /v3/${path} HTTP/1.1\r\n\r\n{}`));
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
  assert.deepEqual([...seen, tap.watches], ["lease 7587862072907184135", "wrote", "wrote", 1]);
});

test("a connection that cannot be parsed shows nothing", () => {
  const { tap, seen, respond } = tapped();
  tap.read("request", Buffer.concat([PREFACE, call(1, "KV/Put"), frame(FrameType.CONTINUATION, 0, 1, Buffer.of())]));
  respond(data(1, pb.PutResponse, {}));
  assert.deepEqual(seen, []);
});
