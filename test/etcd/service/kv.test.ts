/** Which reads go through the queue in which they wait for the memory budget, and how much they ask for. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ANONYMOUS, type ReadQueue } from "../../../src/etcd/model.ts";
import { KvService } from "../../../src/etcd/service/kv.ts";
import {
  Compare,
  CompareTarget,
  PutRequest,
  RangeRequest,
  SortOrder,
  SortTarget,
  TxnRequest,
} from "../../../src/proto/gen/etcdserverpb.ts";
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

test("a read asks for the memory that it keeps, and not for all that it examines", async () => {
  const cluster = new MemberCluster(1);
  const { member, requests } = await cluster.serving();
  const value = new Uint8Array(100_000);
  const keys = Array.from({ length: 40 }, (_, i) => Buffer.from(`a${100 + i}`));
  for (const key of keys) await cluster.responseTo(requests.put(PutRequest.create({ key, value })));
  const service = new KvService(member, null, { unqueuedMaxBytes: value.length });
  const all = { key: Buffer.from("a"), rangeEnd: Buffer.from("b") };
  const valuesAskedFor = async (call: (queue: ReadQueue) => unknown): Promise<number> => {
    const asked: number[] = [];
    const gate = (bytes: number): null => {
      asked.push(bytes);
      return null;
    };
    await cluster.responseTo(call((read) => read(gate)));
    assert.ok(asked.length > 0 && asked.every((bytes) => bytes >= 0), `${asked}`);
    return Math.round(Math.max(...asked) / value.length);
  };
  const forRange = (options: Partial<RangeRequest>) =>
    valuesAskedFor((queue) => service.range(RangeRequest.create({ ...all, ...options }), ANONYMOUS, queue));
  for (const sortTarget of [SortTarget.KEY, SortTarget.MOD])
    for (const sortOrder of [SortOrder.ASCEND, SortOrder.DESCEND]) {
      assert.ok((await forRange({ sortTarget, sortOrder, limit: 1 })) < 4);
      assert.ok((await forRange({ sortTarget, sortOrder })) >= keys.length);
    }
  assert.equal(await forRange({ minModRevision: 1000 }), 0);
  const operand = { target: CompareTarget.VALUE, targetUnion: { kind: "value", value } } as const;
  const compare = [{ key: keys[0] }, all].map((range) => Compare.create({ ...range, ...operand }));
  const txn = TxnRequest.create({ compare });
  assert.equal(await valuesAskedFor((queue) => service.txn(txn, ANONYMOUS, queue)), 0);
  await cluster.stop();
});
