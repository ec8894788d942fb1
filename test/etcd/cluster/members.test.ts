/** Member and cluster ids, and the replicated member list. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberId } from "../../../src/base/ids.ts";
import { hex } from "../../../src/base/ids.ts";
import type { KeyValue } from "../../../src/etcd/backend/backend.ts";
import { clusterIdOf, memberIdOf } from "../../../src/etcd/cluster/ids.ts";
import { encodeMember } from "../../../src/etcd/cluster/member-codec.ts";
import { ClusterMembers, initialMember, type MembersStorage } from "../../../src/etcd/cluster/members.ts";
import type { ClusterMember, Configuration } from "../../../src/etcd/model.ts";

test("ids are those etcd computes from the same URLs and token", () => {
  const member = memberIdOf(["http://localhost:2380"], "etcd-cluster");
  assert.equal(hex(member), "8e9e05c52164694d");
  assert.equal(hex(clusterIdOf([member])), "cdf818194e3a8c32");
});

test("ids do not depend on the order of URLs or of initial members", () => {
  const urls = ["http://10.0.0.1:2380", "http://10.0.0.2:2380", "http://10.0.0.3:2380"];
  assert.equal(memberIdOf(urls, "t"), memberIdOf(urls.toReversed(), "t"));
  assert.notEqual(memberIdOf(urls, "t"), memberIdOf(urls, "u"));
  const ids = urls.map((url) => memberIdOf([url], "t"));
  assert.equal(clusterIdOf(ids), clusterIdOf(ids.toReversed()));
});

test("members are listed by id and nameless until they have published themselves", () => {
  const [low, high] = [1n as MemberId, (2n ** 64n - 1n) as MemberId];
  const identity = { cluster: clusterIdOf([low, high]), member: low };
  const members = new ClusterMembers(identity, [
    initialMember(high, ["http://b:1"]),
    initialMember(low, ["http://a:1"]),
  ]);
  assert.deepEqual(
    members.list().map((member) => [member.id, member.name]),
    [
      [low, ""],
      [high, ""],
    ],
  );
  assert.equal(members.setAttributes(high, "b", ["http://b:2"]), true);
  assert.deepEqual(members.get(high), {
    id: high,
    name: "b",
    peerUrls: ["http://b:1"],
    clientUrls: ["http://b:2"],
    isLearner: false,
  });
  assert.equal(members.list()[1]?.name, "b");
  assert.equal(members.setAttributes(7n as MemberId, "x", []), false);
  assert.equal(members.list().length, 2);
});

/** An in-memory `members` bucket. */
class Bucket implements MembersStorage {
  readonly values = new Map<string, KeyValue>();

  put(_: "members", key: Uint8Array, value: Uint8Array): void {
    this.values.set(Buffer.from(key).toString("hex"), { key, value });
  }

  range(): readonly KeyValue[] {
    return [...this.values].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, value]) => value);
  }
}

const [A, B, C] = [1n as MemberId, 2n as MemberId, (2n ** 64n - 1n) as MemberId];
const IDENTITY = { cluster: clusterIdOf([A]), member: A };
const NONE = new Uint8Array(0);

function bootstrapped(): { members: ClusterMembers; bucket: Bucket } {
  const members = new ClusterMembers(IDENTITY, [initialMember(A, ["http://a:1"])]);
  const bucket = new Bucket();
  bucket.put("members", Buffer.from("0000000000000001", "hex"), encodeMember(initialMember(A, ["http://a:1"])));
  members.load(bucket);
  return { members, bucket };
}

function reloaded(bucket: Bucket): ClusterMembers {
  const members = new ClusterMembers(IDENTITY, []);
  members.load(bucket);
  return members;
}

function configuration(voters: readonly MemberId[], learners: readonly MemberId[] = []): Configuration {
  return { voters, learners };
}

test("config entries add, promote, update and remove members, and the result survives a restart", () => {
  const { members, bucket } = bootstrapped();
  const b: ClusterMember = { ...initialMember(B, ["http://b:1", "http://b:2"]), isLearner: true };
  assert.deepEqual(members.applyConfigEntry(configuration([A], [B]), encodeMember(b)), {
    kind: "add-learner",
    member: B,
  });
  assert.deepEqual(members.get(B), b);
  const before = members.list();
  assert.deepEqual(members.applyConfigEntry(configuration([A, B]), NONE), { kind: "promote", member: B });
  assert.notEqual(members.list(), before, "a change yields a new array");
  assert.equal(members.get(B)?.isLearner, false);
  const c = initialMember(C, ["http://c:1"]);
  assert.deepEqual(members.applyConfigEntry(configuration([A, B, C]), encodeMember(c)), {
    kind: "add-voter",
    member: C,
  });
  members.setAttributes(C, "c", ["http://c:9"]);
  const moved = encodeMember({ ...c, peerUrls: ["http://c:2"], name: "ignored" });
  assert.deepEqual(members.applyConfigEntry(configuration([A, B, C]), moved), { kind: "update", member: C });
  assert.deepEqual(members.applyConfigEntry(configuration([A, C]), NONE), { kind: "remove", member: B });
  assert.equal(members.applyConfigEntry(configuration([A, C]), NONE), null, "nothing changed");
  for (const view of [members, reloaded(bucket)]) {
    assert.deepEqual(
      view.list().map(({ id, name, peerUrls, clientUrls }) => [id, name, peerUrls, clientUrls]),
      [
        [A, "", ["http://a:1"], []],
        [C, "c", ["http://c:2"], ["http://c:9"]],
      ],
    );
    assert.deepEqual([...view.removed], [B]);
    assert.equal(
      view.applyConfigEntry(configuration([A, C]), encodeMember(b)),
      null,
      "an update of a removed member is ignored",
    );
    assert.throws(() => view.applyConfigEntry(configuration([A, B, C]), encodeMember(b)), /never reused/);
  }
});

test("a joining member uses its initial member list until the leader's snapshot arrives", () => {
  const bucket = new Bucket();
  const members = new ClusterMembers({ cluster: IDENTITY.cluster, member: B }, [initialMember(A, ["http://a:1"])]);
  members.load(bucket);
  assert.deepEqual(members.list(), [initialMember(A, ["http://a:1"])]);
  assert.equal(bucket.values.size, 0, "the initial list is not persisted");
  members.load(bootstrapped().bucket);
  assert.equal(members.setAttributes(A, "a", []), true);
  assert.equal(members.list().length, 1);
});

test("an entry that adds a member must carry that member, and no entry may change two", () => {
  const { members } = bootstrapped();
  const b = encodeMember(initialMember(B, ["http://b:1"]));
  assert.throws(() => members.applyConfigEntry(configuration([A, C]), b), /carries that member/);
  assert.throws(() => bootstrapped().members.applyConfigEntry(configuration([B]), b), /changes one member/);
});
