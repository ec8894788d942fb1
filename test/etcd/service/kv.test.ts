/** Which reads go through the queue in which they wait for the memory budget. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ANONYMOUS, type ReadQueue } from "../../../src/etcd/model.ts";
import { KvService } from "../../../src/etcd/service/kv.ts";
import { PutRequest, RangeRequest, TxnRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { MemberCluster } from "../../support/members.ts";

test("a range above `unqueuedMaxBytes` is queued although it fits into one turn, also in a transaction", async () => {
  const cluster = new MemberCluster(1);
  const { member, requests } = await cluster.serving();
  const key = Buffer.from("a");
  await cluster.responseTo(requests.put(PutRequest.create({ key, value: new Uint8Array(1000) })));
  const range = RangeRequest.create({ key, rangeEnd: Buffer.from("b") });
  const txn = TxnRequest.create({ success: [{ request: { kind: "requestRange", value: range } }] });
  const queuedReads = async (unqueuedMaxBytes: number): Promise<number> => {
    let count = 0;
    const queue: ReadQueue = (read) => {
      count++;
      return read(() => null);
    };
    const service = new KvService(member, null, { unqueuedMaxBytes });
    await cluster.responseTo<unknown>(service.range(range, ANONYMOUS, queue));
    await cluster.responseTo<unknown>(service.range({ ...range, serializable: true }, ANONYMOUS, queue));
    await cluster.responseTo<unknown>(service.txn(txn, ANONYMOUS, queue));
    return count;
  };
  assert.equal(await queuedReads(500), 3);
  assert.equal(await queuedReads(4000), 0);
  await cluster.stop();
});
