/** Validation of membership changes, including etcd's strict reconfiguration check. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterId, MemberId } from "../../../src/base/ids.ts";
import { encodeMember } from "../../../src/etcd/cluster/member-codec.ts";
import { ClusterMembers } from "../../../src/etcd/cluster/members.ts";
import {
  findConflict,
  parsePeerUrls,
  strictCheckAdd,
  strictCheckPromote,
  strictCheckRemove,
  validateAdd,
  validatePromote,
  validateRemove,
  validateUpdate,
} from "../../../src/etcd/cluster/validate.ts";
import type { Change, ClusterMember } from "../../../src/etcd/model.ts";
import { slowTest } from "../../support/effort.ts";
import fc from "../../support/fast-check.ts";

/**
 * Builds a cluster with ids from 1, one member per letter: "v" a started voter, "u" an unstarted voter, "l" a learner.
 */
function clusterOf(kinds: string): ClusterMembers {
  const members = [...kinds].map(
    (kind, i): ClusterMember => ({
      id: BigInt(i + 1) as MemberId,
      name: kind === "u" ? "" : `n${i + 1}`,
      peerUrls: [`http://h${i + 1}:1`],
      clientUrls: [],
      isLearner: kind === "l",
    }),
  );
  return new ClusterMembers({ cluster: 1n as ClusterId, member: 1n as MemberId }, members);
}

const id = (number: number): MemberId => BigInt(number) as MemberId;

function joining(number: number, peerUrls: readonly string[], isLearner = false): ClusterMember {
  return { id: id(number), name: "", peerUrls, clientUrls: [], isLearner };
}

test("changes that conflict with existing members are rejected with etcd's errors", () => {
  const three = clusterOf("vvl");
  const cases: readonly (readonly [{ message: string } | null, string | undefined])[] = [
    [validateAdd(three, joining(9, ["http://h9:1"]), 1), undefined],
    [validateAdd(three, joining(9, ["http://h9:1", "http://h3:1"]), 1), "etcdserver: Peer URLs already exists"],
    [validateAdd(three, joining(3, ["http://h9:1"]), 1), "etcdserver: member ID already exist"],
    [validateAdd(three, joining(9, ["http://h9:1"], true), 1), "etcdserver: too many learner members in cluster"],
    [validateRemove(three, id(1)), undefined],
    [validateRemove(three, id(9)), "etcdserver: member not found"],
    [validatePromote(three, id(3)), undefined],
    [validatePromote(three, id(2)), "etcdserver: can only promote a learner member"],
    [validatePromote(three, id(9)), "etcdserver: member not found"],
    [validateUpdate(three, id(2), ["http://h2:1", "http://h2:2"]), undefined],
    [validateUpdate(three, id(2), ["http://h1:1"]), "etcdserver: Peer URLs already exists"],
    [validateUpdate(three, id(9), ["http://h9:1"]), "etcdserver: member not found"],
  ];
  for (const [error, expected] of cases) assert.equal(error?.message, expected);
});

test("the leader checks for conflicts again before appending a change", () => {
  const three = clusterOf("vvl");
  const conflict = (kind: Change["kind"], number: number, url: string, learnersMax = 2): string | null =>
    findConflict(
      three,
      { kind, member: id(number) },
      encodeMember(joining(number, [url], kind === "add-learner")),
      learnersMax,
    );
  assert.equal(conflict("add-voter", 9, "http://h9:1"), null);
  assert.equal(conflict("add-voter", 9, "http://h3:1"), "peer-url-exists");
  assert.equal(conflict("update", 2, "http://h2:1"), null);
  assert.equal(conflict("update", 2, "http://h1:1"), "peer-url-exists");
  assert.equal(conflict("add-learner", 9, "http://h9:1"), null);
  assert.equal(conflict("add-learner", 9, "http://h9:1", 1), "too-many-learners");
  assert.equal(conflict("add-voter", 9, "http://h9:1", 1), null);
  assert.equal(findConflict(three, { kind: "promote", member: id(3) }, new Uint8Array(0), 1), null);
});

test("peer URLs are validated as in etcd, and sorted", () => {
  assert.deepEqual(parsePeerUrls(["http://b:1", " https://a:2", "http://[::1]:3"]), [
    "http://[::1]:3",
    "http://b:1",
    "https://a:2",
  ]);
  for (const bad of ["", "bogus", "http://a", "http://a:1/", "http://a:1/x", "ftp://a:1", "http://a:b:1", "a:1"])
    assert.equal(parsePeerUrls(["http://b:1", bad]), null, bad);
  assert.equal(parsePeerUrls([]), null);
});

/** Connection times for a cluster in which the given members are down and all others have long been connected. */
function without(...down: readonly number[]): (member: MemberId) => number | null {
  return (member) => (down.includes(Number(member)) ? null : 0);
}

test("the strict check protects the active quorum", () => {
  const now = 100_000;
  const notEnough = "etcdserver: re-configuration failed due to not enough started members";
  const unhealthy = "etcdserver: unhealthy cluster";
  const add = (kinds: string, down: readonly number[] = [], isLearner = false): string | undefined =>
    strictCheckAdd(clusterOf(kinds), isLearner, now, without(...down))?.message;
  const remove = (kinds: string, number: number, down: readonly number[] = []): string | undefined =>
    strictCheckRemove(clusterOf(kinds), id(number), now, without(...down))?.message;
  assert.equal(add("v"), undefined, "from one to two");
  assert.equal(add("vu"), notEnough);
  assert.equal(add("vu", [], true), undefined, "a learner does not affect the quorum");
  assert.equal(add("vvv"), undefined);
  assert.equal(add("vvv", [3]), unhealthy);
  assert.equal(add("vvv", [3], true), unhealthy);
  assert.equal(remove("v", 1), notEnough, "the last one");
  assert.equal(remove("vvv", 2), undefined);
  assert.equal(remove("vvv", 2, [3]), unhealthy, "it would leave one of two voters connected");
  assert.equal(remove("vvv", 3, [3]), undefined, "the one that is down");
  assert.equal(remove("vuu", 2, [2, 3]), notEnough);
  assert.equal(remove("vvl", 3), undefined, "a learner");
  assert.equal(remove("vvv", 9), undefined, "an unknown member is rejected later, with another error");
  assert.equal(strictCheckPromote(clusterOf("vl")), null);
  assert.equal(strictCheckPromote(clusterOf("vuul"))?.message, notEnough);
});

test("a member that has just reconnected does not count as healthy", () => {
  const recently = (member: MemberId): number => (member === id(1) ? 0 : 99_000);
  assert.equal(strictCheckAdd(clusterOf("vvv"), false, 100_000, recently)?.message, "etcdserver: unhealthy cluster");
  assert.equal(strictCheckAdd(clusterOf("vvv"), false, 105_000, recently), null);
});

test("a majority of voters is still up after any change that passes the strict check", async () => {
  await fc.assert(
    fc.property(
      fc.stringMatching(/^[vu]{1,7}$/),
      fc.array(fc.integer({ min: 1, max: 7 }), { maxLength: 7 }),
      fc.integer({ min: 1, max: 7 }),
      (kinds, down, number) => {
        const view = clusterOf(kinds);
        const isUp = (member: ClusterMember): boolean => member.name !== "" && !down.includes(Number(member.id));
        if (!isUp(view.list()[0] as ClusterMember)) return;
        const connected = (member: MemberId): number | null => (isUp(view.get(member) as ClusterMember) ? 0 : null);
        const voters = view.list();
        if (strictCheckAdd(view, false, 10_000, connected) === null && voters.length > 1)
          assert.ok(2 * voters.filter(isUp).length > voters.length + 1);
        const leaving = view.get(id(number));
        // Skip clusters without a quorum: the strict check guarantees nothing for them, but they cannot commit a change
        // either.
        if (leaving === null || 2 * voters.filter(isUp).length <= voters.length) return;
        if (strictCheckRemove(view, leaving.id, 10_000, connected) !== null) return;
        const rest = voters.filter((member) => member !== leaving);
        assert.ok(2 * rest.filter(isUp).length > rest.length);
      },
    ),
  );
});

slowTest("peer URLs are compared in linear time", () => {
  // A pairwise comparison would take 40 billion steps.
  const urlsOf = (host: string): string[] => Array.from({ length: 200_000 }, (_, i) => `http://${host}${i}:1`);
  const view = new ClusterMembers({ cluster: 1n as ClusterId, member: id(1) }, [joining(1, urlsOf("a"))]);
  assert.equal(validateAdd(view, joining(2, urlsOf("b")), 1), null);
});
