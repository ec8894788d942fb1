/** Tests that large unread responses use no more memory than their connection's limit and the budget allow. */

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Method } from "../../../src/base/codec.ts";
import { STALL_TIMEOUT_MS } from "../../../src/base/stall-timeout.ts";
import { SILENT } from "../../../src/env/trace.ts";
import type { RequestBackend } from "../../../src/etcd/api/backend-interfaces.ts";
import { serveElection } from "../../../src/etcd/api/election.ts";
import { withGateway } from "../../../src/etcd/api/gateway.ts";
import { serveKv } from "../../../src/etcd/api/kv.ts";
import type { WaitQueueOptions } from "../../../src/etcd/api/wait-queue.ts";
import type { LocalCall, LocalConnection } from "../../../src/grpc/local-connection.ts";
import { MemoryBudget } from "../../../src/grpc/memory-budget.ts";
import { GrpcServer } from "../../../src/grpc/server.ts";
import {
  DeleteRangeResponse,
  PutRequest,
  PutResponse,
  RangeResponse,
  TxnResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { KeyValue } from "../../../src/proto/gen/mvccpb.ts";
import { Election, KV } from "../../../src/proto/gen/rpc.ts";
import { DirectStream, turn } from "../../grpc/direct.ts";
import { ALLOW_ALL } from "../../support/callers.ts";
import { eventually } from "../../support/etcd-server.ts";
import { ManualClock } from "../../support/manual-clock.ts";

/**
 * A key-value that counts as exactly 1 MiB, including overhead. One response with it fills a connection's send queue.
 */
const KV_OF_1_MIB = KeyValue.create({ key: Buffer.from("k"), value: Buffer.alloc(1024 ** 2 - 513) });
const RANGE = TxnResponse.create({
  responses: [{ response: { kind: "responseRange", value: RangeResponse.create({ kvs: [KV_OF_1_MIB] }) } }],
});

const serverOf = (): GrpcServer =>
  new GrpcServer({ trace: SILENT, clock: new ManualClock(), connectionQueueBytes: 1_000 });

/** Makes `count` calls at once, and reads none of their responses. */
async function stall(
  context: TestContext,
  connection: LocalConnection,
  method: unknown,
  count: number,
): Promise<LocalCall[]> {
  const calls = Array.from({ length: count }, () => {
    const call = connection.open(method as Method<unknown, unknown>, {
      metadata: new Map(),
      timeoutMs: null,
      step: () => false,
      evicted() {},
    });
    context.after(() => call.close());
    call.send(method === KV.Put ? PutRequest.encode(PutRequest.create({ prevKv: true })) : new Uint8Array(0));
    call.end();
    return call;
  });
  await turn();
  return calls;
}

for (const method of [KV.Put, KV.DeleteRange, KV.Txn])
  test(`${method.path}: responses on a full connection count against the memory budget`, async (context) => {
    const clock = new ManualClock();
    const memory = new MemoryBudget(8 * 1024 ** 2, clock, SILENT);
    const server = new GrpcServer({ trace: SILENT, clock, memory, connectionQueueBytes: 1_000 });
    const requests = {
      put: async () => PutResponse.create({ prevKv: KV_OF_1_MIB }),
      deleteRange: async () => DeleteRangeResponse.create({ prevKvs: [KV_OF_1_MIB] }),
      txn: async () => TxnResponse.create({ responses: [{ response: { kind: "responseTxn", value: RANGE } }] }),
    };
    serveKv(server, requests as unknown as RequestBackend, ALLOW_ALL);
    const connection = server.connectLocally("client:1");
    const calls = await stall(context, connection, method, 12);
    assert.deepEqual([calls.filter(({ response }) => response !== undefined).length, memory.evictions], [8, 4]);
    for (const call of calls) call.close();
    assert.equal(memory.heldBytes, 0);
  });

for (const method of [Election.Leader, Election.Observe])
  test(`${method.path} reads the leader's value only when the connection has capacity`, async (context) => {
    const server = serverOf();
    let reads = 0;
    const txn = async () => () => {
      reads++;
      return RANGE;
    };
    serveElection(server, { requests: { txn }, callers: ALLOW_ALL } as unknown as WaitQueueOptions);
    const calls = await stall(context, server.connectLocally("client:1"), method, 10);
    assert.equal(reads, 1);
    calls[0]?.close();
    await turn();
    assert.equal(reads, 2);
    assert.notEqual(calls[1]?.response, undefined);
  });

test("an evicted gateway response is cut off, so that its client cannot take it for complete", async () => {
  const clock = new ManualClock();
  const memory = new MemoryBudget(500_000, clock, SILENT);
  const server = new GrpcServer({ trace: SILENT, clock, memory });
  serveKv(server, { txn: async () => RANGE } as unknown as RequestBackend, ALLOW_ALL);
  server.http1(
    withGateway(
      server,
      () => assert.fail(),
      () => false,
    ),
  );
  const socket = new DirectStream();
  socket.isStalled = true;
  server.accept(socket);
  socket.receive("POST /v3/kv/txn HTTP/1.1\r\nhost: a\r\ncontent-length: 2\r\n\r\n{}");
  await eventually(() => socket.written().includes("responses"), "the body has begun");
  clock.advance(STALL_TIMEOUT_MS + 1000);
  assert.deepEqual([socket.isDestroyed, memory.evictions, memory.heldBytes], [true, 1, 0]);
});
