/** The decisions that make a cluster's members follow the pods of a StatefulSet. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterId, MemberId } from "../../../src/base/ids.ts";
import { clusterIdOf } from "../../../src/etcd/cluster/ids.ts";
import type { ClusterDescription } from "../../../src/etcd/cluster/joining.ts";
import { initialMember } from "../../../src/etcd/cluster/members.ts";
import {
  decideAdmission,
  decideDeparture,
  decideStart,
  decideUpkeep,
  describeWaiting,
  needsReplicas,
  type PodMember,
  podsToQuery,
  removesConnectedPeer,
} from "../../../src/etcd/cluster/pods.ts";
import { parseConfig } from "../../../src/etcd/config/config.ts";
import { ordinalOf, peerUrlsOf } from "../../../src/etcd/config/statefulset.ts";

type Response = ClusterDescription | null;

const id = (number: number): MemberId => BigInt(number) as MemberId;
const member = (number: number) => initialMember(id(number), [`http://${number}:1`]);
const empty = (number: number): Response => describeWaiting(member(number), false);
const CLUSTER = clusterIdOf([10, 11, 12].map(id));
const running = (...ids: number[]): ClusterDescription => ({ cluster: CLUSTER, members: ids.map(member) });
const CREATED = { kind: "bootstrap", cluster: CLUSTER, members: [10, 11, 12].map(member) };

function start(own: number, ordinal: number, replicas: number | null, ...responses: Response[]) {
  return decideStart({ id: id(own), ordinal, replicas, responses });
}

test("pod 0 creates the cluster when all pods are new, and the others follow with the same members", () => {
  assert.deepEqual(start(10, 0, 3, empty(10), empty(11), empty(12)), CREATED);
  assert.equal(start(11, 1, 3, empty(10), empty(11), empty(12)).kind, "wait");
  assert.deepEqual(start(11, 1, 3, running(10, 11, 12), empty(11), null), CREATED);
});

test("no cluster is created unless every one of three to five pods says that it is new", () => {
  const states = (i: number): Response[] => [
    empty(20 + i),
    null,
    running(10, 11, 12),
    describeWaiting(member(20), true),
  ];
  const combinations = (count: number): Response[][] =>
    count === 1
      ? [[empty(20)]]
      : combinations(count - 1).flatMap((first) => states(count).map((last) => [...first, last]));
  for (const replicas of [1, 2, 3, 4, 5]) {
    const all = combinations(podsToQuery(0, replicas));
    const creating = all.filter((responses) => start(20, 0, replicas, ...responses).kind === "bootstrap");
    assert.deepEqual(creating, replicas < 3 ? [] : [all[0]]);
  }
});

test("a pod waits, and says why", () => {
  const other = { ...running(30), cluster: 7n as ClusterId };
  const cases = [
    [start(20, 0, 3, empty(20), null, empty(22)), /no response from the pods with ordinals 1$/],
    [start(20, 0, 3, describeWaiting(member(20), true), empty(21), empty(22)), /ordinals 0 have been in one/],
    [start(20, 0, null, empty(20), empty(21), empty(22)), /replicas is unknown/],
    [start(20, 0, 1, empty(20)), /at least 3 replicas/],
    [start(20, 0, 3, empty(20), empty(21), empty(21)), /same member id/],
    [start(20, 0, 3, empty(20), running(10, 11, 12), other), /different clusters/],
    [start(23, 3, 3, running(10, 11, 12), null, null, empty(23)), /only 3 replicas/],
  ] as const;
  for (const [decision, reason] of cases)
    assert.match(decision.kind === "wait" ? decision.reason : decision.kind, reason);
});

test("a pod that has lost its volume joins, even if no member remembers that it ran", () => {
  const join = { kind: "join", cluster: CLUSTER, through: [2] };
  assert.deepEqual(start(20, 0, 3, empty(20), null, running(10, 11, 12)), join);
  assert.deepEqual(start(20, 0, null, empty(20), empty(21), running(10, 11, 12)), join);
});

test("a listed pod does not bootstrap if it was added later, or if its id has run", () => {
  assert.equal(start(20, 0, 3, empty(20), running(20, 11, 12), null).kind, "join");
  const ran = { cluster: CLUSTER, members: [{ ...member(10), name: "etcd-0" }, member(11), member(12)] };
  assert.equal(start(10, 0, 3, empty(10), running(10, 11, 12), ran).kind, "join");
});

/** Healthy voters whose ids are 10 plus their ordinals, with `changes` by ordinal. */
function pods(count: number, changes: Record<number, Partial<PodMember>> = {}): PodMember[] {
  const healthy = { isLearner: false, hasRun: true, isConnected: true };
  return Array.from({ length: count }, (_, ordinal) => ({
    ...healthy,
    id: id(10 + ordinal),
    ordinal,
    ...changes[ordinal],
  }));
}

const DOWN = { isConnected: false };

test("a joining pod replaces the member at its address only if that is down, and never reuses an id", () => {
  const admit = (own: number, ordinal: number, members: PodMember[]) =>
    decideAdmission({ id: id(own), ordinal }, members, new Set([id(9)]));
  assert.deepEqual(admit(20, 3, pods(3)), { kind: "add" });
  assert.deepEqual(admit(20, 1, pods(3, { 1: DOWN })), { kind: "replace", former: id(11) });
  assert.equal(admit(20, 1, pods(3)).kind, "refused");
  assert.equal(admit(13, 3, pods(4, { 3: { hasRun: false } })).kind, "member");
  assert.equal(admit(13, 4, pods(4, { 3: { hasRun: false } })).kind, "needs-new-id");
  assert.equal(admit(13, 3, pods(4, { 3: DOWN })).kind, "needs-new-id");
  assert.equal(admit(9, 3, pods(3)).kind, "needs-new-id");
});

test("a stopping member leaves only if its pod is scaled away, and a leader first hands over to one that stays", () => {
  const last = { id: id(14), isLeader: false, members: pods(5) };
  for (const replicas of [5, 7, 0, null]) assert.equal(decideDeparture(last, replicas), null, `${replicas} replicas`);
  assert.deepEqual(decideDeparture(last, 4), { kind: "remove", member: id(14) });
  const leader = { ...last, isLeader: true, members: pods(5, { 0: DOWN, 1: { isLearner: true } }) };
  assert.deepEqual(decideDeparture(leader, 3), { kind: "transfer", member: id(12) });
  assert.equal(decideDeparture(leader, 5), null);
});

test("a leaving member first removes the other surplus voters that the quorum would depend on", () => {
  const second = { id: id(11), isLeader: false, members: pods(3) };
  assert.deepEqual(decideDeparture(second, 1), { kind: "remove", member: id(12) });
  assert.deepEqual(decideDeparture({ ...second, members: pods(2) }, 1), { kind: "remove", member: id(11) });
  const fourth = { id: id(13), isLeader: false, members: pods(5, { 2: DOWN }) };
  assert.deepEqual(decideDeparture(fourth, 2), { kind: "remove", member: id(12) });
  assert.deepEqual(decideDeparture({ ...fourth, members: pods(5) }, 3), { kind: "remove", member: id(13) });
});

test("the removal of a connected peer is told from a member's own removal, a lost peer's and a transfer", () => {
  const second = { id: id(11), isLeader: false, members: pods(4, { 3: DOWN }) };
  const removes = (other) => removesConnectedPeer(second, { kind: "remove", member: id(other) });
  assert.deepEqual([11, 12, 13].map(removes), [false, true, false]);
  assert.equal(removesConnectedPeer(second, { kind: "transfer", member: id(10) }), false);
});

test("a learner promotes itself, and the leader removes only disconnected members whose pods are scaled away", () => {
  const learner = { id: id(13), isLeader: false, members: pods(4, { 3: { isLearner: true } }) };
  assert.deepEqual(decideUpkeep(learner, null), { kind: "promote", member: id(13) });
  const leader = { id: id(10), isLeader: true, members: pods(5, { 1: DOWN, 4: DOWN }) };
  assert.deepEqual(decideUpkeep(leader, 3), { kind: "remove", member: id(14) });
  for (const replicas of [5, 0, null]) assert.equal(decideUpkeep(leader, replicas), null, `${replicas} replicas`);
  assert.equal(decideUpkeep({ ...leader, isLeader: false }, 3), null);
  const outside = { ...leader, members: pods(5, { 4: { ...DOWN, ordinal: null } }) };
  assert.equal(decideUpkeep(outside, 3), null);
  assert.deepEqual([leader, outside, { ...leader, isLeader: false }].map(needsReplicas), [true, false, false]);
});

const URL_FLAG = "--initial-advertise-peer-urls";
const FLAGS = ["--statefulset", "--name=my-etcd-1", `${URL_FLAG}=https://my-etcd-1.my-etcd-1x:2380`];

test("the other pods' URLs follow from this one's", () => {
  const parsed = parseConfig(FLAGS, {});
  assert.ok(parsed.kind === "config" && parsed.config.pod !== null);
  const { pod } = parsed.config;
  assert.deepEqual(peerUrlsOf(pod, 12), ["https://my-etcd-12.my-etcd-1x:2380"]);
  const hosts = [
    "my-etcd-12.my-etcd-1x",
    "my-etcd-12.elsewhere",
    "my-etcd-012.my-etcd-1x",
    "my-etcd--1.my-etcd-1x",
    "x",
  ];
  assert.deepEqual(
    hosts.map((host) => ordinalOf(pod, [`https://${host}:2380`])),
    [12, null, null, null, null],
  );
});

test("--statefulset rejects flags that contradict it", () => {
  for (const [flag, message] of [
    ["--name=etcd", /must be the pod's name/],
    [`${URL_FLAG}=http://10.0.0.1:2380`, /must start with "my-etcd-1\."/],
    ["--initial-cluster=a=http://a:1", /--initial-cluster are mutually exclusive/],
    ["--force-new-cluster", /--force-new-cluster are mutually exclusive/],
    ["--wal-dir=wal", /--wal-dir are mutually exclusive/],
  ] as const) {
    const parsed = parseConfig([...FLAGS, flag], {});
    assert.match(parsed.kind === "error" ? parsed.message : parsed.kind, message);
  }
});
