/** The Cluster service's validation and queueing of membership changes, against a fake member. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterId, MemberId } from "../../../src/base/ids.ts";
import type { Clock } from "../../../src/env/clock.ts";
import { decodeMember } from "../../../src/etcd/cluster/member-codec.ts";
import { ClusterMembers } from "../../../src/etcd/cluster/members.ts";
import { ETCD_ERRORS, type EtcdError, isEtcdError } from "../../../src/etcd/errors.ts";
import type { Change, ClusterMember } from "../../../src/etcd/model.ts";
import { ClusterService, type LocalMember } from "../../../src/etcd/service/cluster.ts";

const A = 1n as MemberId;
const B = 2n as MemberId;
const clock: Clock = {
  monotonicMs: () => 100_000,
  wallMs: () => 1_700_000_000_999,
  after: () => ({ cancel: () => {} }),
};

function voter(id: MemberId, name: string): ClusterMember {
  return { id, name, peerUrls: [`http://${id}:1`], clientUrls: [], isLearner: false };
}

interface Fixture {
  readonly membership: ClusterService;
  readonly changes: [Change, Uint8Array][];
  readonly member: LocalMember & { results: (EtcdError | null | Promise<null>)[]; quorum: EtcdError | null };
}

function setUp(members: readonly ClusterMember[], isStrict = true, self = A): Fixture {
  const changes: Fixture["changes"] = [];
  const member: Fixture["member"] = {
    members: new ClusterMembers({ cluster: 1n as ClusterId, member: self }, members),
    results: [],
    quorum: null,
    read: async (_, run) => member.quorum ?? run,
    changeMembers: async (change, context) => {
      changes.push([change, context]);
      return member.results.shift() ?? null;
    },
  };
  const connectedSince = (): number | null => 0;
  return {
    membership: new ClusterService({ member, clock, connectedSince, isStrict, learnersMax: 1 }),
    changes,
    member,
  };
}

test("an added member's id derives from its URLs, the time and the proposer, and the entry carries the member", async () => {
  const { membership, changes } = setUp([voter(A, "a")]);
  const result = await membership.add(["http://c:2", "http://c:1"], true);
  assert.ok(!isEtcdError(result));
  assert.deepEqual(result.member.peerUrls, ["http://c:1", "http://c:2"]);
  const [[change, context]] = changes as [[Change, Uint8Array]];
  assert.deepEqual(change, { kind: "add-learner", member: result.member.id });
  assert.deepEqual(decodeMember(context), result.member);
  const again = await setUp([voter(A, "a")]).membership.add(["http://c:1", "http://c:2"], false);
  assert.ok(!isEtcdError(again) && again.member.id === result.member.id, "the same URLs in the same second");
  const elsewhere = await setUp([voter(B, "b")], true, B).membership.add(["http://c:1", "http://c:2"], false);
  assert.ok(
    !isEtcdError(elsewhere) && elsewhere.member.id !== result.member.id,
    "a different proposer gives a different id",
  );
});

test("invalid changes are rejected before they are proposed, and Raft's rejections are passed on", async () => {
  const { membership, changes, member } = setUp([voter(A, "a"), voter(B, "b")]);
  assert.equal(await membership.add(["nonsense"], false), ETCD_ERRORS.invalidMemberUrls);
  assert.equal(await membership.add(["http://2:1"], true), ETCD_ERRORS.peerUrlExists);
  assert.equal(await membership.update(9n as MemberId, ["http://9:1"]), ETCD_ERRORS.memberNotFound);
  assert.equal(await membership.update(B, []), ETCD_ERRORS.invalidMemberUrls);
  assert.equal(await membership.promote(B), ETCD_ERRORS.memberNotLearner);
  assert.equal(await membership.remove(9n as MemberId), ETCD_ERRORS.memberNotFound);
  member.quorum = ETCD_ERRORS.timeout;
  assert.equal(await membership.remove(B), ETCD_ERRORS.timeout, "the read barrier failed");
  assert.equal(changes.length, 0);
  member.quorum = null;
  member.results = [ETCD_ERRORS.learnerNotReady];
  assert.equal(await membership.remove(B), ETCD_ERRORS.learnerNotReady);
});

test("the strict check comes first, and can be switched off", async () => {
  const members = [voter(A, "a"), voter(B, ""), voter(3n as MemberId, "")];
  assert.equal(await setUp(members).membership.add(["http://4:1"], false), ETCD_ERRORS.notEnoughStarted);
  assert.ok(!isEtcdError(await setUp(members, false).membership.add(["http://4:1"], false)));
});

test("changes run one at a time, and at most 100 are queued", async () => {
  const { membership, changes, member } = setUp([voter(A, "a"), voter(B, "b")], false);
  let open: (value: null) => void = () => {};
  member.results = [new Promise<null>((resolve) => (open = resolve))];
  const waiting = Array.from({ length: 100 }, () => membership.remove(B));
  assert.equal(await membership.remove(B), ETCD_ERRORS.tooManyRequests);
  assert.ok(changes.length <= 1);
  open(null);
  await Promise.all(waiting);
  assert.equal(changes.length, 100);
  assert.ok(!isEtcdError(await membership.remove(B)));
});
