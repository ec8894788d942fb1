/** Which calls the client repeats when the server resets their stream. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../src/base/prng.ts";
import { EtcdClient } from "../../src/client/client.ts";
import { DROPPED_RETRIES_MAX } from "../../src/client/errors.ts";
import { op } from "../../src/client/txn.ts";
import type { ByteStream } from "../../src/env/streams.ts";
import { SILENT } from "../../src/env/trace.ts";
import { ErrorCode, FrameType } from "../../src/grpc/frames.ts";
import { GrpcServer } from "../../src/grpc/server.ts";
import { GrpcError, StatusCode } from "../../src/grpc/status.ts";
import { PutResponse, RangeResponse, TxnResponse } from "../../src/proto/gen/etcdserverpb.ts";
import { KV } from "../../src/proto/gen/rpc.ts";
import { frameOf } from "../grpc/direct.ts";
import { LogicalNetwork, LogicalTime } from "./logical-network.ts";

type Call = (client: EtcdClient) => Promise<unknown>;

interface Script {
  /** How many attempts are reset. */
  readonly resets: number;
  readonly code?: number;
  readonly pinned?: boolean;
}

/** Resolves with the call's status code and its number of attempts. */
async function outcomeOf(call: Call, script: Script): Promise<readonly [number, number]> {
  const { resets, code = ErrorCode.INTERNAL_ERROR, pinned = false } = script;
  const time = new LogicalTime();
  const server = new GrpcServer({ trace: SILENT, clock: time.clock });
  let connection: ByteStream;
  let attempts = 0;
  const attempted = <Response>(response: Response): Response => {
    attempts++;
    const streamId = 2 * attempts + 1;
    if (attempts <= resets) connection.write(frameOf(FrameType.RST_STREAM, 0, streamId, Uint8Array.of(0, 0, 0, code)));
    return response;
  };
  server.unary(KV.Range, () => attempted(RangeResponse.create()));
  server.unary(KV.Put, () => attempted(PutResponse.create()));
  server.unary(KV.Txn, () => attempted(TxnResponse.create()));
  server.streaming(KV.RangeStream, (stream) =>
    stream.receive({ message() {}, ended: () => attempted(stream).end(), cancelled() {} }),
  );
  const accept = (stream: ByteStream): void => {
    connection = stream;
    server.accept(stream);
  };
  const network = new LogicalNetwork(time.clock, new Map([["n1", { accept }]]));
  const environment = { network, clock: time.clock, prng: new Prng(1) };
  const client = new EtcdClient({ endpoints: ["n1"], ...environment, healthChecks: false, pinned });
  try {
    // The connection must be established before a reset is written to it.
    await assert.rejects(time.run(client.maintenance.status()), { code: StatusCode.UNIMPLEMENTED });
    await time.run(call(client));
    return [StatusCode.OK, attempts];
  } catch (error) {
    assert.ok(error instanceof GrpcError);
    return [error.code, attempts];
  }
}

const READS: Readonly<Record<string, Call>> = {
  range: ({ kv }) => kv.range({ key: "k" }),
  "streamed range": ({ kv }) => kv.rangeStream({ key: "k" }, () => {}),
  "read-only transaction": ({ kv }) => kv.txn({}),
};

for (const [name, read] of Object.entries(READS)) {
  test(`a ${name} whose response is dropped is repeated, up to a limit`, async () => {
    const attemptsMax = DROPPED_RETRIES_MAX + 1;
    assert.deepEqual(await outcomeOf(read, { resets: attemptsMax - 1 }), [StatusCode.OK, attemptsMax]);
    assert.deepEqual(await outcomeOf(read, { resets: attemptsMax }), [StatusCode.INTERNAL, attemptsMax]);
  });

  test(`a ${name} is not repeated by a pinned client, or after an overflow`, async () => {
    assert.deepEqual(await outcomeOf(read, { resets: 1, pinned: true }), [StatusCode.INTERNAL, 1]);
    const overflow = { resets: 1, code: ErrorCode.ENHANCE_YOUR_CALM };
    assert.deepEqual(await outcomeOf(read, overflow), [StatusCode.RESOURCE_EXHAUSTED, 1]);
  });
}

test("a write whose response is dropped is not repeated", async () => {
  assert.deepEqual(await outcomeOf(({ kv }) => kv.put({ key: "k" }), { resets: 1 }), [StatusCode.INTERNAL, 1]);
  const transaction: Call = ({ kv }) => kv.txn({ failure: [op.put({ key: "k" })] });
  assert.deepEqual(await outcomeOf(transaction, { resets: 1 }), [StatusCode.INTERNAL, 1]);
});
