/** The deepest transaction through real processes: our client, the gateway, peers, the WAL and `faultline inspect`. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { inspectMember } from "../../../src/commands/inspect/read.ts";
import { ETCD_ERRORS } from "../../../src/etcd/errors.ts";
import { TxnRequest, type TxnResponse } from "../../../src/proto/gen/etcdserverpb.ts";
import { toJson } from "../../../src/proto/json.ts";
import { clientOf } from "../../client/member.ts";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { bytes } from "../apply/arbitraries.ts";
import { nested, putOp, rangeOp, txnOf } from "../apply/txns.ts";

function depthOf({ responses: [first] }: TxnResponse): number {
  return first?.response?.kind === "responseTxn" ? 1 + depthOf(first.response.value) : 0;
}

test("128 levels are served by leader and follower, survive a crash, and can be inspected", async (context) => {
  const ports = await freePorts(context, 4);
  const cluster = `n0=http://127.0.0.1:${ports[2]},n1=http://127.0.0.1:${ports[3]}`;
  // The store commits so rarely that the restart has to replay the entries.
  const flags = ["--backend-batch-interval=1h", "--max-txn-read-bytes=1000"];
  const servers = [0, 1].map(
    (i) =>
      new ServerProcess(context, {
        name: `n${i}`,
        cluster,
        flags,
        clientPort: ports[i] as number,
        peerPort: ports[2 + i] as number,
      }),
  );
  const startAll = async (): Promise<void> => {
    for (const server of servers) server.start();
    await Promise.all(servers.map((server) => server.ready()));
  };
  await startAll();
  for (const { endpoint, clientUrl } of servers) {
    const client = clientOf([endpoint]);
    context.after(() => client.close());
    assert.equal(depthOf(await client.kv.txn(nested(127, txnOf([putOp(endpoint)])))), 127);
    assert.equal(depthOf(await client.kv.txn(nested(128))), 128);
    await assert.rejects(client.kv.txn(nested(129)), ETCD_ERRORS.tooManyOperations);
    const response = await fetch(`${clientUrl}/v3/kv/txn`, { method: "POST", body: toJson(TxnRequest, nested(128)) });
    assert.equal((await response.text()).split("response_txn").length - 1, 128);
  }
  const [first] = servers as [ServerProcess];
  const client = clientOf([first.endpoint]);
  context.after(() => client.close());
  const overLimit = txnOf([putOp("once"), rangeOp()]);
  await assert.rejects(client.kv.txn(overLimit), ETCD_ERRORS.appliedWithoutResponse);
  await Promise.all(servers.map((server) => server.kill("SIGKILL")));
  const { records } = await inspectMember(join(first.dataDirectory, "member"));
  assert.equal(records.filter(({ what }) => what === "txn").length, 7);
  await startAll();
  const again = clientOf([first.endpoint]);
  context.after(() => again.close());
  const { kvs } = await again.kv.range({ key: bytes("\0"), rangeEnd: bytes("\0") });
  assert.deepEqual(
    kvs.map(({ version }) => version),
    [1, 1, 1],
    "the client did not repeat the applied write",
  );
});
