/** Tests writes that arrive while a compaction is running. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isEtcdError } from "../../../src/etcd/errors.ts";
import { KNOBS } from "../../../src/etcd/knobs.ts";
import { PutRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { V2Command } from "../../../src/proto/gen/v2pb.ts";
import { MemberCluster } from "../../support/members.ts";

test("a compaction that waits for the disk leaves room for writes, and then finishes", async () => {
  const knobs = { ...KNOBS, compactionStep: { keys: 10, changes: 10 } };
  const cluster = new MemberCluster(1, { member: { knobs } });
  const { requests, member, log } = await cluster.serving();
  const put = PutRequest.create({ key: Buffer.from("key") });
  await cluster.responseTo(Promise.all(Array.from({ length: 300 }, () => requests.put(put))));
  const release = log.holdCommits();
  const compacted = requests.compact({ revision: member.store.revision, physical: true });
  await cluster.advance(200);
  assert.ok(log.buffer.range("key", {}).length > 100, "the compaction waits");
  assert.ok(!isEtcdError(await cluster.responseTo(requests.put(put))));
  release();
  assert.ok(!isEtcdError(await cluster.responseTo(compacted)));
  assert.equal(log.buffer.range("key", {}).length, 2);
  await cluster.stop();
});

test("a compaction takes short steps, and full ones only while many writes arrive", async (context) => {
  const knobs = { ...KNOBS, compactionStep: { keys: 16, changes: 16 } };
  const cluster = new MemberCluster(1, { member: { knobs } });
  const { requests, member } = await cluster.serving();
  const put = PutRequest.create({ key: Buffer.from("key") });
  const write = (length: number): Promise<unknown> => Promise.all(Array.from({ length }, () => requests.put(put)));
  await cluster.responseTo(write(300));
  const { mock } = context.mock.method(member.store, "compactStep");
  void requests.compact({ revision: member.store.revision, physical: false });
  await cluster.steps(20);
  await cluster.responseTo(write(10));
  assert.match(mock.calls.map(({ arguments: [limits] }) => limits?.changes).join(), /,4(,16)+(,4)+$/);
  await cluster.stop();
});

test("an unfinished compaction resumes after a restart, also if the v2 keys take several turns to load", async () => {
  const knobs = { ...KNOBS, compactionStep: { keys: 1, changes: 1 }, scan: { ...KNOBS.scan, limit: 1 } };
  const cluster = new MemberCluster(1, { member: { knobs } });
  const node = await cluster.serving();
  for (const name of "abcdefgh")
    await cluster.responseTo(node.member.write({ v2: V2Command.create({ key: Buffer.from(`/${name}`) }) }));
  const put = PutRequest.create({ key: Buffer.from("key") });
  await cluster.responseTo(Promise.all(Array.from({ length: 50 }, () => node.requests.put(put))));
  node.member.store.pin();
  await cluster.responseTo(node.requests.compact({ revision: node.member.store.revision, physical: false }));
  await cluster.responseTo(node.log.buffer.flush());
  cluster.restart(node);
  await cluster.until(() => node.log.buffer.range("key", {}).length === 1, "the end of the compaction");
  await cluster.stop();
});
