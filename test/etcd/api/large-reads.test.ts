/** A connection builds only a few large responses at a time, and none while its send queue is full. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Method } from "../../../src/base/codec.ts";
import { SILENT } from "../../../src/env/trace.ts";
import type { RequestBackend } from "../../../src/etcd/api/backend-interfaces.ts";
import { serveKv } from "../../../src/etcd/api/kv.ts";
import type { LocalCall, LocalConnection } from "../../../src/grpc/local-connection.ts";
import { GrpcServer } from "../../../src/grpc/server.ts";
import { RangeResponse } from "../../../src/proto/gen/etcdserverpb.ts";
import { KeyValue } from "../../../src/proto/gen/mvccpb.ts";
import { KV } from "../../../src/proto/gen/rpc.ts";
import { turn } from "../../grpc/direct.ts";
import { ALLOW_ALL } from "../../support/callers.ts";
import { ManualClock } from "../../support/manual-clock.ts";

const RESPONSE = RangeResponse.create({ kvs: [KeyValue.create({ value: new Uint8Array(2000) })] });

function send(connection: LocalConnection): LocalCall {
  const options = { metadata: new Map(), timeoutMs: null, step: () => false };
  const call = connection.open(KV.Range as Method<unknown, unknown>, options);
  call.send(new Uint8Array(0));
  call.end();
  return call;
}

test("large reads wait for one of four places and for capacity, and cancelled ones never run", async () => {
  const server = new GrpcServer({ trace: SILENT, clock: new ManualClock(), connectionQueueBytes: 1_000 });
  const finishers: (() => void)[] = [];
  const read = () => new Promise<RangeResponse>((resolve) => finishers.push(() => resolve(RESPONSE)));
  const range: RequestBackend["range"] = (_request, _caller, queue) => (queue ?? assert.fail())(read);
  serveKv(server, { range } as RequestBackend, ALLOW_ALL);
  const finishAll = async (): Promise<void> => {
    for (const finish of finishers) finish();
    await turn();
  };
  const connection = server.connectLocally("@");
  const calls = Array.from({ length: 20 }, () => send(connection));
  await turn();
  assert.equal(finishers.length, 4);
  // The next four start before the first response has filled the queue.
  for (let round = 0; round < 3; round++) await finishAll();
  assert.equal(finishers.length, 8);
  // All clients of a Unix socket have the same address.
  const other = send(server.connectLocally("@"));
  await turn();
  assert.equal(finishers.length, 9);
  for (const call of calls.slice(0, -1).reverse()) call.close();
  await turn();
  await turn();
  assert.equal(finishers.length, 10);
  await finishAll();
  for (const call of [calls.at(-1), other]) assert.notEqual(call?.response, undefined);
});
