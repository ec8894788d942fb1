/** Tests membership changes when a member's list is stale, or a response is lost. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { EtcdClient } from "../../../../src/client/client.ts";
import { Operator } from "../../../../src/harness/faults/members/operator.ts";
import { begin, fakeCluster, killable } from "../support.ts";

const SERVING = { range: async () => undefined };

/** Replaces n2 while n1 commits nothing, and lists stale members five times. Resolves with the changes sent to n1. */
async function replaceBesideStaleMember(t: TestContext, readsOfStale: object): Promise<number> {
  const fake = await fakeCluster(t);
  fake.claims.servesLinearizable = true;
  const cluster = killable(fake);
  const emptied: string[] = [];
  cluster.prepareToJoin = async (member) => void emptied.push(member);
  const old = [1, 2, 3].map((n) => ({ id: BigInt(n), name: `n${n}`, peerUrls: [`http://n${n}`], isLearner: false }));
  let members = old;
  const current = {
    memberList: async () => ({ members }),
    memberRemove: async (id: bigint) => (members = members.filter((each) => each.id !== id)),
    memberAdd: async (added: { peerUrls: string[]; isLearner: boolean }) => {
      assert.ok(memberList.mock.callCount() > 5, "n1 could still tell the new member its predecessor's id");
      members = [...members, { id: 4n, name: "", ...added }];
      return { members };
    },
    memberPromote: async (id: bigint) =>
      (members = members.map((each) => (each.id === id ? { ...each, isLearner: false } : each))),
  };
  const late = t.mock.fn(() => Promise.reject(new Error("etcdserver: request timed out")));
  const memberList = t.mock.fn(async () => ({ members: memberList.mock.callCount() < 5 ? old : members }));
  const stale = { kv: readsOfStale, cluster: { memberList, memberRemove: late, memberAdd: late } };
  const at = (member: string) => (member === "n1" ? stale : { kv: SERVING, cluster: current }) as unknown as EtcdClient;
  t.mock.method(Operator.prototype, "at", at);
  const { effect } = begin({ kind: "replace-member", member: "leader", learner: true }, cluster);
  await (await effect).sustain?.(AbortSignal.abort());
  assert.deepEqual(emptied, ["n2"]);
  assert.deepEqual(members.at(-1), { id: 4n, name: "", peerUrls: ["http://n2"], isLearner: false });
  return late.mock.callCount();
}

test("a member is replaced and promoted even if the first member contacted has a stale member list", async (t) => {
  assert.ok((await replaceBesideStaleMember(t, SERVING)) > 0);
});

test("a membership change is not sent to a member that is cut off", async (t) => {
  assert.equal(await replaceBesideStaleMember(t, { range: () => Promise.reject(new Error("no leader")) }), 0);
});

test("a sole voter's second member is started even if the response to its addition is lost", async (t) => {
  const fake = await fakeCluster(t);
  fake.claims.servesLinearizable = true;
  const cluster = killable(fake);
  const joins: string[] = [];
  cluster.prepareToJoin = async (_, peerUrls) => void joins.push(peerUrls.join());
  let members = [1, 2].map((n) => ({ id: BigInt(n), name: `n${n}`, peerUrls: [`http://n${n}`], isLearner: false }));
  const isRunning = (): boolean => cluster.members.some(({ name, pid }) => name === "n2" && pid !== null);
  const api = {
    async memberList() {
      if (members.length === 2 && !isRunning()) throw new Error("etcdserver: no leader");
      return { members };
    },
    memberRemove: async (id: bigint) => (members = members.filter((each) => each.id !== id)),
    async memberAdd(added: { peerUrls: string[]; isLearner: boolean }) {
      members = [...members, { id: 4n, name: "n2", ...added }];
      throw new Error("connection failed");
    },
  };
  t.mock.method(Operator.prototype, "at", () => ({ kv: SERVING, cluster: api }) as unknown as EtcdClient);
  const { effect } = begin({ kind: "replace-member", member: "n2", learner: false }, cluster);
  await (await effect).sustain?.(AbortSignal.abort());
  assert.deepEqual([joins, isRunning()], [["http://n1,http://n2"], true]);
});
