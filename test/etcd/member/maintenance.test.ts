/** Maintenance on a member: physical compaction, defragmentation, hashes, alarms, and the quota check for leases. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { NO_MEMBER } from "../../../src/base/ids.ts";
import { ETCD_ERRORS, isEtcdError } from "../../../src/etcd/errors.ts";
import { KvService } from "../../../src/etcd/service/kv.ts";
import { AlarmRequest, CompactionRequest, PutRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { ELECTION_MS, HEARTBEAT_MS, MemberCluster, type TestNode } from "../../support/members.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Exposes a promise's value for synchronous inspection. */
function watched<Answer>(promise: Promise<Answer> | Answer): { answer: Answer | undefined } {
  const seen: { answer: Answer | undefined } = { answer: undefined };
  void Promise.resolve(promise).then((answer) => {
    seen.answer = answer;
  });
  return seen;
}

async function answerOf<Answer>(cluster: MemberCluster, promise: Promise<Answer> | Answer): Promise<Answer> {
  const seen = watched(promise);
  await cluster.until(() => seen.answer !== undefined, "an answer");
  return seen.answer as Answer;
}

async function putAll(cluster: MemberCluster, requests: KvService, count: number): Promise<void> {
  for (let i = 0; i < count; i++)
    await answerOf(cluster, requests.put(PutRequest.create({ key: bytes("a"), value: bytes(`${i}`) })) as never);
}

const compaction = (revision: number): CompactionRequest => CompactionRequest.create({ revision, physical: true });

test("a physical compaction responds only once the removal is durable", async () => {
  const cluster = new MemberCluster(1);
  const { requests, log, member } = await cluster.serving();
  await putAll(cluster, requests, 10);
  const release = log.holdCommits();
  const compacted = watched(requests.compact(compaction(8)));
  // A repeated request waits for the same removal.
  const again = watched(requests.compact(compaction(8)));
  await cluster.settle();
  assert.equal(member.status.compactedRevision, 8, "the compaction is applied");
  assert.deepEqual([compacted.answer, again.answer], [undefined, undefined]);
  release();
  await cluster.settle();
  assert.ok(compacted.answer !== undefined && !isEtcdError(compacted.answer));
  assert.equal(again.answer, ETCD_ERRORS.compacted);
  const left = log.durableState().state.keys;
  assert.equal([...left.keys()].filter((key) => key.startsWith("key/")).length, 4, "revisions 8 to 11");
  assert.equal((await answerOf(cluster, requests.compact(compaction(99)))) as unknown, ETCD_ERRORS.futureRevision);
  await cluster.stop();
});

test("a waiting physical compaction fails when the member prepares to shut down or stops", async () => {
  for (const end of ["prepareShutdown", "stop"] as const) {
    const cluster = new MemberCluster(1);
    const { requests, log, member } = await cluster.serving();
    await putAll(cluster, requests, 3);
    const release = log.holdCommits();
    const compacted = watched(requests.compact(compaction(3)));
    await cluster.settle();
    assert.equal(compacted.answer, undefined);
    void member[end]();
    await cluster.settle();
    assert.equal(compacted.answer, ETCD_ERRORS.stopped);
    release();
    await cluster.stop();
  }
});

test("defragmentation first completes earlier compactions, also on a follower that has not seen them", async () => {
  const cluster = new MemberCluster(3);
  const leader = await cluster.serving();
  await putAll(cluster, leader.requests, 10);
  const follower = cluster.nodes.find((node) => node !== leader) as TestNode;
  cluster.isolate(follower);
  await answerOf(cluster, leader.requests.compact(CompactionRequest.create({ revision: 11 })));
  assert.ok(follower.member.status.compactedRevision < 11);
  cluster.heal();
  for (const { requests, log } of [follower, leader]) {
    assert.deepEqual(await answerOf(cluster, requests.defragment()), { header: null });
    assert.equal(log.defragmented?.filter((key) => key.startsWith("key/")).length, 1);
  }
  await cluster.stop();
});

test("a member without a quorum can still be defragmented", async () => {
  const cluster = new MemberCluster(3);
  const node = await cluster.serving();
  cluster.isolate(node);
  // In the first iteration the isolated member still believes that it is the leader. In the second it knows of no
  // leader.
  for (const waitsMs of [ELECTION_MS, 0]) {
    assert.equal(node.member.status.leader === NO_MEMBER, waitsMs === 0);
    const startedMs = cluster.clock.nowMs;
    assert.deepEqual(await answerOf(cluster, node.requests.defragment()), { header: null });
    assert.equal(cluster.clock.nowMs - startedMs, waitsMs);
    await cluster.until(() => node.member.status.leader === NO_MEMBER, "the leader steps down");
  }
  await cluster.stop();
});

test("members at the same index have the same hash, and a lagging one differs", async () => {
  const cluster = new MemberCluster(3);
  const leader = await cluster.serving();
  await putAll(cluster, leader.requests, 20);
  await answerOf(cluster, leader.requests.compact(compaction(15)));
  await cluster.advance(10 * HEARTBEAT_MS);
  const hashOf = async ({ requests }: TestNode): Promise<number> => {
    const answer = await answerOf(cluster, requests.hash());
    assert.ok(!isEtcdError(answer) && answer.header?.revision !== undefined);
    return answer.hash;
  };
  const hashes = async (): Promise<number[]> => {
    const found: number[] = [];
    for (const node of cluster.nodes) found.push(await hashOf(node));
    return found;
  };
  const before = new Set(await hashes());
  assert.equal(before.size, 1);
  cluster.isolate(cluster.nodes.find((node) => node !== leader) as TestNode);
  await putAll(cluster, leader.requests, 1);
  assert.equal(new Set(await hashes()).size, 2);
  await cluster.stop();
});

test("alarms survive a restart and are still enforced", async () => {
  const cluster = new MemberCluster(1);
  const node = await cluster.serving();
  const raise = (alarm: number): AlarmRequest =>
    AlarmRequest.create({ action: 1, memberId: 7n, alarm } as AlarmRequest);
  for (const alarm of [1, 2]) await answerOf(cluster, node.requests.alarm(raise(alarm)));
  // Let the store commit, so that the alarms are in the store while the deactivation is only in the log.
  await cluster.advance(1000);
  await answerOf(cluster, node.requests.alarm(AlarmRequest.create({ action: 2, memberId: 7n, alarm: 2 })));
  cluster.restart(node);
  await cluster.serving();
  assert.deepEqual(node.member.status.alarms, [{ memberId: 7n, alarm: 1 }]);
  const put = PutRequest.create({ key: bytes("a"), value: bytes("1") });
  assert.equal((await answerOf(cluster, node.requests.put(put) as Promise<unknown>)) as unknown, ETCD_ERRORS.noSpace);
  await cluster.stop();
});

test("a lease counts as 64 bytes against the quota, as in etcd, and raises the alarm if it does not fit", async () => {
  const cluster = new MemberCluster(1);
  const { member } = await cluster.serving();
  const size = member.store.sizeBytes;
  assert.equal(new KvService(member, size + 65).checkLeaseQuota(), null);
  const error = new KvService(member, size + 64).checkLeaseQuota();
  assert.ok(error !== null);
  assert.equal(await answerOf(cluster, error), ETCD_ERRORS.noSpace);
  assert.deepEqual(
    member.alarms.raised.map(({ alarm }) => alarm),
    [1],
  );
  await cluster.stop();
});
