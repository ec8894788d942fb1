/** Tests that large unread responses use no more memory than their connection's limits allow. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Method } from "../../../src/base/codec.ts";
import { SILENT } from "../../../src/env/trace.ts";
import type { RequestBackend } from "../../../src/etcd/api/backend-interfaces.ts";
import { serveElection } from "../../../src/etcd/api/election.ts";
import { serveKv } from "../../../src/etcd/api/kv.ts";
import type { WaitQueueOptions } from "../../../src/etcd/api/wait-queue.ts";
import { ETCD_ERRORS } from "../../../src/etcd/errors.ts";
import type { LocalCall, LocalConnection } from "../../../src/grpc/local-connection.ts";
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
import { turn } from "../../grpc/direct.ts";
import { ALLOW_ALL } from "../../support/callers.ts";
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
    });
    context.after(() => call.close());
    call.send(method === KV.Put ? PutRequest.encode(PutRequest.create({ prevKv: true })) : new Uint8Array(0));
    call.end();
    return call;
  });
  await turn();
  return calls;
}

function errorsOf(calls: readonly LocalCall[]): string[] {
  return calls.flatMap(({ error }) => error?.message ?? []);
}

for (const method of [KV.Put, KV.DeleteRange, KV.Txn])
  test(`${method.path}: 256 MiB of responses wait on a connection, until they are read or cancelled`, async (context) => {
    const server = serverOf();
    const requests = {
      put: async () => PutResponse.create({ prevKv: KV_OF_1_MIB }),
      deleteRange: async () => DeleteRangeResponse.create({ prevKvs: [KV_OF_1_MIB] }),
      txn: async () => TxnResponse.create({ responses: [{ response: { kind: "responseTxn", value: RANGE } }] }),
    };
    serveKv(server, requests as unknown as RequestBackend, ALLOW_ALL);
    const connection = server.connectLocally("client:1");
    for (let round = 0; round < 2; round++) {
      const calls = await stall(context, connection, method, 258);
      assert.deepEqual(errorsOf(calls), Array(2).fill(ETCD_ERRORS.appliedWithFullConnection.message));
      assert.deepEqual(errorsOf(await stall(context, server.connectLocally(`other:${round}`), method, 2)), []);
      for (const call of calls) call.close();
    }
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
