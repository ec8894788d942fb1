/** Membership changes on members in logical time: joining, promotion, removal, and concurrent conflicting changes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import type { MemberId } from "../../../src/base/ids.ts";
import { encodeMember } from "../../../src/etcd/cluster/member-codec.ts";
import { ETCD_ERRORS, type EtcdError, isEtcdError } from "../../../src/etcd/errors.ts";
import type { Change } from "../../../src/etcd/model.ts";
import { PutRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { ELECTION_MS, MemberCluster, memberOf, type TestNode } from "../../support/members.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const NOTHING = new Uint8Array(0);
const idOf = (number: number): MemberId => BigInt(number) as MemberId;

async function change(
  cluster: MemberCluster,
  node: TestNode,
  kind: Change["kind"],
  number: number,
  isLearner = kind === "add-learner",
): Promise<EtcdError | null> {
  const member = idOf(number);
  const context = kind.startsWith("add") ? encodeMember({ ...memberOf(member), isLearner }) : NOTHING;
  let answer: EtcdError | null | undefined;
  void node.member.changeMembers({ kind, member }, context).then((found) => {
    answer = found;
  });
  await cluster.until(() => answer !== undefined, `${kind} ${number} is answered`);
  return answer ?? null;
}

async function put(cluster: MemberCluster, node: TestNode, key: string): Promise<void> {
  let answer: object | null = null;
  void Promise.resolve(node.requests.put(PutRequest.create({ key: bytes(key) }))).then((found) => {
    answer = found;
  });
  await cluster.until(() => answer !== null, `${key} is written`);
  assert.ok(answer !== null && !isEtcdError(answer), inspect(answer));
}

function others(cluster: MemberCluster, node: TestNode): TestNode[] {
  return cluster.nodes.filter((other) => other !== node);
}

const names = (node: TestNode): string[] =>
  node.member.members.list().map(({ id, name, isLearner }) => `${id} ${name}${isLearner ? " learner" : ""}`);

test("a member joins as a learner, catches up by snapshot, is promoted, and then counts towards the quorum", async () => {
  const cluster = new MemberCluster(1);
  const leader = await cluster.serving();
  for (const key of ["a", "b", "c"]) await put(cluster, leader, key);
  assert.equal(await change(cluster, leader, "add-learner", 2), null);
  assert.deepEqual(names(leader), ["1 n1", "2  learner"]);
  const joiner = cluster.join(2);
  await cluster.serving();
  assert.equal(cluster.snapshotsDelivered, 1);
  assert.ok(joiner.member.isLearner);
  assert.deepEqual(names(joiner), ["1 n1", "2 n2 learner"]);
  assert.equal(joiner.member.status.revision, 4);
  assert.equal(await change(cluster, joiner, "promote", 2), null);
  assert.ok(!joiner.member.isLearner);
  await put(cluster, joiner, "d");
  cluster.isolate(joiner);
  let answer: object | null = null;
  void Promise.resolve(leader.requests.put(PutRequest.create({ key: bytes("e") }))).then((found) => {
    answer = found;
  });
  await cluster.advance(500);
  assert.equal(answer, null, "the leader alone is no longer a majority");
  cluster.heal();
  await cluster.until(() => answer !== null, "the write completes");
  await cluster.stop();
});

test("a joining member's snapshot includes itself and all members added before it", async () => {
  const cluster = new MemberCluster(1);
  const leader = await cluster.serving();
  for (const number of [2, 3, 4]) {
    await put(cluster, leader, `before ${number}`);
    assert.equal(await change(cluster, leader, "add-learner", number), null);
    const joiner = cluster.join(number);
    await cluster.serving();
    const learners = Array.from({ length: number - 1 }, (_, i) => idOf(i + 2));
    assert.deepEqual(joiner.log.durableState().base?.configuration, { voters: [idOf(1)], learners });
  }
  assert.equal(cluster.snapshotsDelivered, 3);
  await cluster.stop();
});

test("a store copy from before a member was added is not reused for that member", async () => {
  // An older store copy lacks the members added since, so the joiner could not respond if one of them became leader.
  const cluster = new MemberCluster(1);
  const leader = await cluster.serving();
  // The leader keeps its copy for learner 2 while the transfers fail, and the log has every entry after that copy.
  cluster.failsSnapshots = true;
  assert.equal(await change(cluster, leader, "add-learner", 2), null);
  cluster.join(2);
  await cluster.advance(ELECTION_MS);
  assert.deepEqual([leader.log.openCopies, cluster.snapshotsDelivered], [1, 0]);
  assert.equal(await change(cluster, leader, "add-learner", 3), null);
  const joiner = cluster.join(3);
  cluster.failsSnapshots = false;
  await cluster.serving();
  assert.deepEqual(joiner.log.durableState().base?.configuration, { voters: [idOf(1)], learners: [idOf(2), idOf(3)] });
  await cluster.stop();
});

test("a new voter is dialled as soon as its entry is appended, since it may be needed to commit it", async () => {
  const cluster = new MemberCluster(3);
  const leader = await cluster.serving();
  cluster.isolate(others(cluster, leader)[0] as TestNode);
  const added = change(cluster, leader, "add-voter", 4);
  await cluster.advance(300);
  assert.equal(leader.member.members.get(idOf(4)), null, "not yet: two of four are no majority");
  assert.deepEqual(leader.peers.get(idOf(4)), memberOf(idOf(4)).peerUrls);
  cluster.join(4);
  assert.equal(await added, null);
  cluster.heal();
  await cluster.serving();
  assert.deepEqual(names(leader), ["1 n1", "2 n2", "3 n3", "4 n4"]);
  await cluster.stop();
});

test("changes through a follower are applied one at a time, while writes continue", async () => {
  const cluster = new MemberCluster(3);
  const leader = await cluster.serving();
  const [through, third] = others(cluster, leader) as [TestNode, TestNode];
  const propose = (kind: Change["kind"], number: number): (() => EtcdError | null | undefined) => {
    let answer: EtcdError | null | undefined;
    const context = ["remove", "promote"].includes(kind) ? NOTHING : encodeMember(memberOf(idOf(number)));
    void through.member.changeMembers({ kind, member: idOf(number) }, context).then((found) => {
      answer = found;
    });
    return () => answer;
  };
  const pending = [
    propose("add-learner", 4),
    propose("add-voter", 5),
    propose("remove", Number(third.id)),
    propose("update", 5),
  ];
  let writes = 0;
  for (; pending.some((answer) => answer() === undefined); writes++) {
    await put(cluster, cluster.node(writes % 2 === 0 ? 0 : 1), `k${writes}`);
    // Start member 5 late: the quorum is three of four voters, and one of them is being removed.
    if (writes === 3) cluster.join(5);
    await cluster.advance(20);
    assert.ok(writes < 500, "changes come to an end");
  }
  assert.deepEqual(
    pending.map((answer) => answer()),
    [null, null, null, null],
  );
  await cluster.until(() => third.isRemoved, "the removed member stops");
  assert.deepEqual(
    through.member.members.list().map(({ id, isLearner }) => [id, isLearner]),
    [
      [leader.id, false],
      [through.id, false],
      [4n, true],
      [5n, false],
    ].sort(([a], [b]) => ((a as bigint) < (b as bigint) ? -1 : 1)),
  );
  await cluster.stop();
});

test("Raft's rejections are returned as etcd's errors", async () => {
  const cluster = new MemberCluster(3);
  const leader = await cluster.serving();
  assert.equal(await change(cluster, leader, "add-voter", 2), ETCD_ERRORS.memberExists);
  assert.equal(await change(cluster, leader, "remove", 9), ETCD_ERRORS.memberNotFound);
  assert.equal(await change(cluster, leader, "promote", 2), ETCD_ERRORS.memberNotLearner);
  assert.equal(await change(cluster, leader, "promote", 9), ETCD_ERRORS.memberNotFound);
  assert.equal(await change(cluster, leader, "add-learner", 4), null);
  assert.equal(await change(cluster, leader, "promote", 4), ETCD_ERRORS.learnerNotReady, "it never started");
  await cluster.stop();
  const alone = new MemberCluster(1);
  assert.equal(await change(alone, await alone.serving(), "remove", 1), ETCD_ERRORS.notEnoughStarted);
  await alone.stop();
});

test("of two concurrent additions with the same URL, only one succeeds", async () => {
  const cluster = new MemberCluster(3);
  const leader = await cluster.serving();
  const [first, second] = others(cluster, leader) as [TestNode, TestNode];
  const peerUrls = ["http://same:2380"];
  const answers: (EtcdError | null)[] = [];
  const propose = (through: TestNode, kind: Change["kind"], number: number): void => {
    const context = encodeMember({ ...memberOf(idOf(number)), peerUrls });
    void through.member.changeMembers({ kind, member: idOf(number) }, context).then((answer) => answers.push(answer));
  };
  propose(first, "add-voter", 4);
  propose(second, "add-voter", 5);
  await cluster.until(() => answers.length === 2, "both are answered");
  assert.deepEqual(answers, [null, ETCD_ERRORS.peerUrlExists]);
  propose(second, "update", Number(second.id));
  await cluster.until(() => answers.length === 3, "the update is answered");
  assert.equal(answers[2], ETCD_ERRORS.peerUrlExists);
  for (const { member } of cluster.nodes)
    assert.equal(member.members.list().filter((each) => each.peerUrls[0] === peerUrls[0]).length, 1);
  await cluster.stop();
});

test("a leader validates a change only after applying the previous one", async () => {
  const cluster = new MemberCluster(3);
  const leader = await cluster.serving();
  const [first, second] = others(cluster, leader) as [TestNode, TestNode];
  const release = leader.log.holdCommits();
  for (let i = 0; i < 200; i++) void leader.requests.put(PutRequest.create({ key: bytes(`k${i}`) }));
  await cluster.advance(500);
  const { commitIndex, appliedIndex } = leader.member.status;
  assert.ok(appliedIndex < commitIndex, "its store does not keep up");
  const peerUrls = ["http://same:2380"];
  const propose = (through: TestNode, number: number): { answer: EtcdError | null | undefined } => {
    const pending: { answer: EtcdError | null | undefined } = { answer: undefined };
    const context = encodeMember({ ...memberOf(idOf(number)), peerUrls });
    void through.member.changeMembers({ kind: "add-voter", member: idOf(number) }, context).then((answer) => {
      pending.answer = answer;
    });
    return pending;
  };
  const added = propose(first, 4);
  await cluster.until(() => added.answer !== undefined, "the first change is applied on its proposer");
  assert.equal(added.answer, null);
  assert.ok(leader.member.configuration.voters.includes(idOf(4)), "the leader has it in its log");
  assert.equal(leader.member.members.get(idOf(4)), null, "and not in its state");
  const refused = propose(second, 5);
  await cluster.advance(500);
  assert.equal(refused.answer, undefined, "it waits");
  assert.ok(!leader.member.configuration.voters.includes(idOf(5)));
  release();
  await cluster.until(() => refused.answer !== undefined, "the second is answered");
  assert.equal(refused.answer, ETCD_ERRORS.peerUrlExists);
  for (const { member } of cluster.nodes) assert.equal(member.members.get(idOf(5)), null);
  await cluster.stop();
});

test("of two concurrent learner additions, only one succeeds when the limit is one", async () => {
  const cluster = new MemberCluster(3, { member: { learnersMax: 1 } });
  const leader = await cluster.serving();
  const [first, second] = others(cluster, leader) as [TestNode, TestNode];
  const answers = await Promise.all([
    change(cluster, first, "add-learner", 4),
    change(cluster, second, "add-learner", 5),
  ]);
  assert.deepEqual(answers, [null, ETCD_ERRORS.tooManyLearners]);
  assert.deepEqual(leader.member.configuration.learners, [idOf(4)]);
  await cluster.stop();
});

test("updated peer URLs reach every member and its transport", async () => {
  const cluster = new MemberCluster(3);
  const leader = await cluster.serving();
  const peerUrls = ["http://elsewhere:2380"];
  const context = encodeMember({ ...memberOf(idOf(2)), peerUrls });
  let answer: EtcdError | null | undefined;
  void leader.member.changeMembers({ kind: "update", member: idOf(2) }, context).then((found) => {
    answer = found;
  });
  await cluster.until(() => answer !== undefined, "the update is answered");
  assert.equal(answer, null);
  await cluster.advance(500);
  for (const node of cluster.nodes) {
    assert.deepEqual(node.member.members.get(idOf(2))?.peerUrls, peerUrls);
    assert.equal(node.member.members.get(idOf(2))?.name, "n2");
    if (node.id !== 2n) assert.deepEqual(node.peers.get(idOf(2)), peerUrls);
  }
  await cluster.stop();
});

test("a leader that removes itself responds and stops, and the other members continue", async () => {
  const cluster = new MemberCluster(3);
  const leader = await cluster.serving();
  assert.equal(await change(cluster, leader, "remove", Number(leader.id)), null);
  await cluster.until(() => leader.isRemoved, "the removed member stops");
  const rest = others(cluster, leader);
  await cluster.until(() => cluster.leader(rest) !== null, "the others have a leader");
  await put(cluster, rest[0] as TestNode, "after");
  for (const node of rest) {
    assert.deepEqual([...node.removedPeers], [leader.id]);
    assert.equal(node.peers.size, 1);
  }
  await cluster.stop();
});

test("a member that was removed while partitioned learns of it on reconnecting, and stops", async () => {
  const cluster = new MemberCluster(3);
  const leader = await cluster.serving();
  const [gone] = others(cluster, leader) as [TestNode];
  cluster.isolate(gone);
  assert.equal(await change(cluster, leader, "remove", Number(gone.id)), null);
  await cluster.advance(3000);
  assert.ok(!gone.isRemoved);
  cluster.heal();
  await cluster.until(() => gone.isRemoved, "the member learns of its removal");
  await cluster.stop();
});

test("membership survives a restart of all members, with and without log compaction", async () => {
  for (const snapshotCount of [4, 10_000]) {
    const cluster = new MemberCluster(3, { member: { snapshotCount, catchUpEntries: 1 } });
    const leader = await cluster.serving();
    assert.equal(await change(cluster, leader, "add-learner", 4), null);
    cluster.join(4);
    await cluster.serving();
    for (let i = 0; i < 12; i++) {
      await put(cluster, leader, `k${i}`);
      await cluster.advance(50);
    }
    await cluster.advance(300);
    for (const node of cluster.nodes) cluster.restart(node);
    await cluster.serving();
    for (const node of cluster.nodes) {
      assert.deepEqual(names(node), ["1 n1", "2 n2", "3 n3", "4 n4 learner"]);
      assert.equal(node.peers.size, 3);
    }
    await cluster.stop();
  }
});
