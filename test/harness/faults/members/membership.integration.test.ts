/** Tests membership changes when a member's list is stale, as a partitioned member's is. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { EtcdClient } from "../../../../src/client/client.ts";
import { Operator } from "../../../../src/harness/faults/members/operator.ts";
import { begin, fakeCluster, killable } from "../support.ts";

test("a member is replaced and promoted even if the first member contacted has a stale member list", async (t) => {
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
      members = [...members, { id: 4n, name: "", ...added }];
      return { members };
    },
    memberPromote: async (id: bigint) =>
      (members = members.map((each) => (each.id === id ? { ...each, isLearner: false } : each))),
  };
  const late = () => Promise.reject(new Error("etcdserver: request timed out"));
  const cutOff = { memberList: async () => ({ members: old }), memberRemove: late, memberAdd: late };
  const at = (member: string) => ({ cluster: member === "n1" ? cutOff : current }) as unknown as EtcdClient;
  t.mock.method(Operator.prototype, "at", at);
  const { effect } = begin({ kind: "replace-member", member: "leader", learner: true }, cluster);
  await (await effect).sustain?.(AbortSignal.abort());
  assert.deepEqual(emptied, ["n2"]);
  assert.deepEqual(members.at(-1), { id: 4n, name: "", peerUrls: ["http://n2"], isLearner: false });
});
