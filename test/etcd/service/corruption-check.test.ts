/** The corruption check: which members it blames for differing hashes, and when it compares them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type MemberId, NO_MEMBER } from "../../../src/base/ids.ts";
import { SILENT } from "../../../src/env/trace.ts";
import { isEtcdError } from "../../../src/etcd/errors.ts";
import { CorruptionCheck, corruptMembers } from "../../../src/etcd/service/corruption-check.ts";
import { AlarmType, CompactionRequest, PutRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { MemberCluster } from "../../support/members.ts";

const CHECK_MS = 1_000;

test("members that differ from the majority are corrupt, and without a majority none is singled out", () => {
  const of = (members: number, ...hashes: number[]): readonly MemberId[] =>
    corruptMembers(new Map(hashes.map((hash, i) => [BigInt(i + 1) as MemberId, hash])), members);
  assert.deepEqual(of(3, 7, 7, 7), []);
  assert.deepEqual(of(3, 7), [], "no peer responded");
  assert.deepEqual(of(3, 7, 7, 8), [3n]);
  assert.deepEqual(of(3, 7, 8, 8), [1n]);
  assert.deepEqual(of(5, 7, 8, 8, 8, 9), [1n, 5n]);
  assert.deepEqual(of(2, 7, 8), [NO_MEMBER]);
  assert.deepEqual(of(5, 7, 7, 8), [NO_MEMBER], "two of five are no majority");
});

test("in after-compaction mode the leader alone compares hashes, once per compaction", async () => {
  const cluster = new MemberCluster(3);
  const requesters: bigint[] = [];
  let corrupt: MemberId = NO_MEMBER;
  const checks = cluster.nodes.map(({ member, requests, id: self }) => {
    const check = new CorruptionCheck({
      member,
      requests,
      clock: cluster.clock,
      trace: SILENT,
      fetchHash: async ({ id }, revision) => {
        requesters.push(self);
        const found = await cluster.nodes[Number(id) - 1]?.requests.hashOwn(revision);
        assert.ok(found !== undefined && !isEtcdError(found));
        return id === corrupt ? { ...found, hash: found.hash + 1 } : found;
      },
    });
    check.watch(CHECK_MS, true);
    return check;
  });
  const leader = await cluster.serving();
  const compact = async (): Promise<void> => {
    const put = await cluster.responseTo(leader.requests.put(PutRequest.create({ key: new Uint8Array(1) })));
    assert.ok("header" in put);
    await cluster.responseTo(
      leader.requests.compact(CompactionRequest.create({ revision: put.header?.revision ?? 0 })),
    );
  };
  await cluster.advance(3 * CHECK_MS);
  assert.deepEqual(requesters, []);
  await compact();
  await cluster.advance(3 * CHECK_MS);
  assert.deepEqual(requesters, [leader.id, leader.id], "one request per peer");
  assert.deepEqual(leader.member.alarms.raised, []);
  corrupt = leader.id === 3n ? (2n as MemberId) : (3n as MemberId);
  await compact();
  await cluster.advance(3 * CHECK_MS);
  assert.deepEqual(leader.member.alarms.raised, [{ memberId: corrupt, alarm: AlarmType.CORRUPT }]);
  for (const check of checks) check.stop();
  await cluster.stop();
  assert.ok(!cluster.clock.runNext(Number.POSITIVE_INFINITY), "no timer is left");
});
