/** Argument validation: a request is either sent as the caller meant it or rejected with a TypeError. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { runInNewContext } from "node:vm";
import type { Method } from "../../src/base/codec.ts";
import type { EtcdClient } from "../../src/client/client.ts";
import { toMessage } from "../../src/client/request.ts";
import { compare, op } from "../../src/client/txn.ts";
import { Permission } from "../../src/proto/gen/authpb.ts";
import {
  AuthRoleRevokePermissionRequest,
  CompactionRequest,
  DeleteRangeRequest,
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
  Member,
  MemberAddRequest,
  PutRequest,
  RangeRequest,
  RangeResponse,
  ResponseHeader,
  type TxnRequest,
  type WatchCreateRequest,
} from "../../src/proto/gen/etcdserverpb.ts";
import { KeyValue } from "../../src/proto/gen/mvccpb.ts";
import { Auth, KV, Watch } from "../../src/proto/gen/rpc.ts";
import { LeaderKey } from "../../src/proto/gen/v3electionpb.ts";
import { LockResponse } from "../../src/proto/gen/v3lockpb.ts";
import type { MessageCodec } from "../../src/proto/wire.ts";
import { eventually } from "../support/etcd-server.ts";
import { clientOf, startMember } from "./member.ts";

/** A member that records the requests it decodes. */
async function record(context: TestContext): Promise<{ client: EtcdClient; received: unknown[] }> {
  const received: unknown[] = [];
  const member = await startMember((server) => {
    const methods = [KV.Range, KV.Put, KV.DeleteRange, KV.Txn, Auth.RoleGrantPermission, Auth.RoleRevokePermission];
    for (const method of methods as Method<unknown, unknown>[])
      server.unary(method, (request) => {
        received.push(request);
        return (method.response as MessageCodec<unknown>).create();
      });
    server.streaming(Watch.Watch, (stream) =>
      stream.receive({
        message: ({ requestUnion }) => received.push(requestUnion?.value),
        ended() {},
        cancelled() {},
      }),
    );
  });
  const client = clientOf([member.endpoint]);
  context.after(async () => {
    client.close();
    await member.close();
  });
  return { client, received };
}

const IGNORE = { events() {}, closed() {} };

test("a string is sent as its UTF-8 bytes, in every request and at every depth", async (context) => {
  const send = async (text: (value: string) => string | Uint8Array): Promise<unknown[]> => {
    const { client, received } = await record(context);
    const [key, rangeEnd, value] = [text("ключ"), text("🔑"), text("é")];
    await client.kv.put({ key, value });
    await client.kv.range({ key, rangeEnd });
    await client.kv.deleteRange({ key, rangeEnd });
    await client.kv.txn({
      compare: [compare(key, { value }, "=", rangeEnd), { key, targetUnion: { kind: "value", value } }],
      success: [op.txn({ failure: [op.put({ key, value }), op.deleteRange({ key }), op.range({ key })] })],
      failure: [{ request: { kind: "requestPut", value: Object.freeze({ key, value }) } }],
    });
    await client.auth.grantPermission({ name: "role", perm: { key, rangeEnd } });
    await client.auth.revokePermission({ role: "role", key, rangeEnd });
    client.watch.watch({ key, rangeEnd }, IGNORE);
    await eventually(() => received.length === 7, "the watch is created");
    return received;
  };
  const fromStrings = await send((value) => value);
  assert.deepEqual(fromStrings, await send((value) => Buffer.from(value)));
  assert.equal(Buffer.from((fromStrings[6] as WatchCreateRequest).key).toString("hex"), "d0bad0bbd18ed187");
});

test("a value of another type is rejected before anything is sent", async (context) => {
  const { client, received } = await record(context);
  for (const wrong of [7, true, {}, [1], new ArrayBuffer(1), new Uint16Array(1), 7n] as never[]) {
    const typeError = { name: "TypeError", message: /rangeEnd .*Uint8Array/ };
    await assert.rejects(client.kv.deleteRange({ key: "a", rangeEnd: wrong }), typeError);
    const nested = { request: { kind: "requestRange", value: { rangeEnd: wrong } } } as const;
    await assert.rejects(client.kv.txn({ success: [nested] }), typeError);
    assert.throws(() => op.deleteRange({ rangeEnd: wrong }), typeError);
    assert.throws(() => compare("a", { version: 0 }, "=", wrong), typeError);
    assert.throws(() => client.watch.watch({ rangeEnd: wrong }, IGNORE), typeError);
    await assert.rejects(client.locks.lock(wrong, 1n), /lock: name /);
  }
  await assert.rejects(client.kv.range("key" as never), /object .*String/);
  await assert.rejects(client.kv.put({ key: "a", lease: 5 as never }), /lease .*bigint/);
  await assert.rejects(client.kv.range({ key: "a", limit: 1.5 }), /limit .*integer/);
  await assert.rejects(client.auth.changePassword("user", 1234 as never), /password .*string .*Number\)$/);
  await assert.rejects(client.kv.txn({ success: op.put({}) as never }), /success .*array/);
  await assert.rejects(client.kv.txn({ success: [null as never] }), /success .*object/);
  await assert.rejects(client.kv.txn({ success: [{ request: { kind: "put" } as never }] }), /\bkind /);
  assert.deepEqual(received, []);
  await client.kv.txn({ compare: [compare(runInNewContext("Uint8Array.of(7)"), { lease: "12" as never })] });
  const [sent] = (received[0] as unknown as TxnRequest).compare;
  assert.deepEqual([[...(sent?.key ?? [])], sent?.targetUnion?.value], [[7], 12n], "another realm; an ID from JSON");
});

test("an unknown field is refused at every depth, and nothing is sent", async (context) => {
  const { client, received } = await record(context);
  const { kv, lease, cluster, auth, watch } = client;
  const [guard, put] = [compare("k", { version: 0 }), op.put({ key: "k" })];
  const nested = (value: object) => ({ success: [{ request: { kind: "requestTxn", value } }] });
  const stored = KeyValue.create({ key: Uint8Array.of(1) });
  const cases: readonly (readonly [() => unknown, RegExp])[] = [
    [() => kv.txn({ compares: [guard], success: [put] }), /Txn: .*"compares" .*compare\b/],
    [() => kv.txn({ if: [guard], success: [put] }), /"if".* compare, success, failure$/],
    [() => kv.txn(nested(nested({ compares: [guard] }))), /requestTxn: success: requestTxn: [^:]*"compares"/],
    [() => kv.txn({ compare: [{ key: "k", modRevision: 7 }] }), /compare: [^:]*"modRevision"/],
    [() => kv.txn({ success: [{ requestPut: { key: "k" } }] }), /success: [^:]*"requestPut"/],
    [() => kv.txn({ success: [{ request: { ...put.request, lease: 1n } }] }), /request: [^:]*"lease"/],
    [() => op.deleteRange({ key: "k", prefix: true }), /^op.deleteRange: [^:]*"prefix"/],
    [() => kv.deleteRange({ key: "k", modRevision: 7 }), /"modRevision"/],
    [() => kv.put({ key: "k", value: "v", version: 1 }), /"version"/],
    [() => kv.put({ ...stored, ttl: 5 }), /"ttl"/],
    [() => kv.rangeStream({ key: "k", range_end: "l" }, () => {}), / rangeEnd/],
    [() => watch.watch({ key: "k", fromRevision: 2 }, { events() {}, closed() {} }), /"fromRevision"/],
    [() => lease.grant({ TTL: 5 }), /"TTL"/],
    [() => cluster.memberAdd({ peerUrls: [], learner: true }), /"learner"/],
    [() => auth.grantPermission({ name: "r", perm: { key: "k", type: 1 } }), /perm: [^:]*"type"/],
    [() => kv.put({ key: "k" }, { lease: 1n }), /Put: .*"lease"/],
  ];
  for (const [call, message] of cases) await assert.rejects(async () => call(), { name: "TypeError", message });
  assert.deepEqual(received, []);
});

test("the fields of a response may be passed on, and an undefined field counts as absent", () => {
  const stored = KeyValue.create({ key: Uint8Array.of(1), modRevision: 7, lease: 3n });
  const { lease, ...unleased } = stored;
  const keyBytes = stored.key;
  const cases = [
    [PutRequest, stored],
    [PutRequest, unleased],
    [PutRequest, { ...stored, keyBytes }],
    [PutRequest, { type: "put", key: "k", keyBytes, value: "v", previous: null, revision: 2 }],
    [PutRequest, { key: "k", prefix: undefined }],
    [DeleteRangeRequest, stored],
    [RangeRequest, { ...LockResponse.create(), ...ResponseHeader.create() }],
    [RangeRequest, LeaderKey.create()],
    [CompactionRequest, ResponseHeader.create()],
    [LeaseTimeToLiveRequest, LeaseGrantResponse.create()],
    [LeaseGrantRequest, LeaseTimeToLiveResponse.create()],
    [MemberAddRequest, Member.create()],
    [AuthRoleRevokePermissionRequest, Permission.create()],
  ] as const;
  for (const [codec, input] of cases) toMessage(codec, { ...input }, "request");
  assert.deepEqual(op.put({ ...stored }), op.put({ key: stored.key, lease }));
});

test("an ID beyond 64 bits is rejected, not truncated to another", async (context) => {
  const { client, received } = await record(context);
  for (const lease of [2n ** 64n, -(2n ** 63n) - 1n])
    await assert.rejects(client.kv.put({ key: "k", lease }), /lease .*64/);
  for (const lease of [2n ** 64n - 1n, -(2n ** 63n)]) await client.kv.put({ key: "k", lease });
  assert.equal(received.length, 2);
});

test("a timeout may be Infinity, and must be a number", async (context) => {
  const { client, received } = await record(context);
  await client.kv.range({ key: "k" }, { timeoutMs: Number.POSITIVE_INFINITY });
  for (const timeoutMs of [Number.NaN, "5000" as never]) {
    const typeError = { name: "TypeError", message: /^timeoutMs / };
    await assert.rejects(client.kv.range({ key: "k" }, { timeoutMs }), typeError);
    await assert.rejects(client.locks.lock("l", 1n, { timeoutMs }), typeError);
    assert.throws(() => clientOf(["127.0.0.1:1"], { timeoutMs }), typeError);
  }
  assert.equal(received.length, 1);
});

test("a response that the caller keeps holds no other traffic in memory", async (context) => {
  const kvs = [KeyValue.create({ key: Buffer.from("k"), value: Buffer.alloc(100) })];
  const member = await startMember((server) => server.unary(KV.Range, () => RangeResponse.create({ kvs })));
  const client = clientOf([member.endpoint]);
  context.after(async () => {
    client.close();
    await member.close();
  });
  const responses = await Promise.all(Array.from({ length: 100 }, () => client.kv.range({ key: "k" })));
  const heldBytes = Math.max(...responses.map(({ kvs }) => kvs[0]?.value.buffer.byteLength ?? Number.NaN));
  assert.ok(heldBytes < 300, `${heldBytes} bytes`);
});
