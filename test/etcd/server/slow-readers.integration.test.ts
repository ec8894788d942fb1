/** Clients that read a trickle never stall, so a real member keeps serving them. Others must not wait behind them. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { type TestContext, test } from "node:test";
import { EtcdClient } from "../../../src/client/node.ts";
import { Flag, FrameType } from "../../../src/grpc/frames.ts";
import { RangeRequest, WatchCreateRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { KV, Watch } from "../../../src/proto/gen/rpc.ts";
import { frameOf } from "../../grpc/direct.ts";
import { assertBystandersServed } from "../../support/bystanders.ts";
import { eventually, freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { grpcCall, metricOf, RANGE } from "../../support/stalled-readers.ts";

const BUDGET_BYTES = 8 * 1024 ** 2;
const ONE_BYTE = Buffer.of(0, 0, 0, 1);

async function start(context: TestContext) {
  const [clientPort = 0] = await freePorts(context, 1);
  const server = new ServerProcess(context, { clientPort, flags: [`--max-client-queue-bytes=${BUDGET_BYTES}`] });
  server.start();
  await server.ready();
  const client = new EtcdClient({ endpoints: [server.clientUrl], pinned: true });
  context.after(() => client.close());
  const writeThreeMib = async (): Promise<void> => {
    for (let i = 0; i < 24; i++) await client.kv.put({ key: `data/${i}`, value: Buffer.alloc(128 * 1024) });
  };
  /** Makes a call, and reads ten bytes of its responses per second. */
  const trickle = async (call: Buffer): Promise<void> => {
    const socket = connect(clientPort, "127.0.0.1").on("error", () => {});
    socket.write(call);
    const timer = setInterval(() => {
      for (const id of [0, 1]) socket.write(frameOf(FrameType.WINDOW_UPDATE, Flag.NONE, id, ONE_BYTE));
    }, 100);
    socket.on("close", () => clearInterval(timer));
    context.after(() => socket.destroy());
    await once(socket.resume(), "data");
  };
  return { server, client, writeThreeMib, trickle };
}

test("bystanders are served behind a slow watcher", async (context) => {
  const { server, client, writeThreeMib, trickle } = await start(context);
  const value = WatchCreateRequest.create(RANGE);
  await trickle(grpcCall(Watch.Watch, { requestUnion: { kind: "createRequest", value } }));
  await eventually(async () => (await metricOf(server, "etcd_debugging_mvcc_watcher_total")) === 1, "it watches");
  await writeThreeMib();
  assert.ok((await metricOf(server, "etcd_ts_client_queue_bytes")) > 1024 ** 2, "the queue of the watch is full");
  await assertBystandersServed(server, client);
});

test("bystanders are served behind slow lists, which are not evicted for them", async (context) => {
  const { server, client, writeThreeMib, trickle } = await start(context);
  await writeThreeMib();
  await Promise.all(Array.from({ length: 12 }, () => trickle(grpcCall(KV.Range, RangeRequest.create(RANGE)))));
  const isTight = async () => (await metricOf(server, "etcd_ts_client_queue_bytes")) > BUDGET_BYTES / 2;
  await eventually(isTight, "the budget is tight");
  await assertBystandersServed(server, client);
  // Together these exceed the budget, so each must return its share of the reserve.
  await Promise.all(Array.from({ length: 40 }, () => client.kv.range({ ...RANGE, limit: 3 })));
  assert.equal(await metricOf(server, "etcd_ts_client_queue_evictions_total"), 0);
});
