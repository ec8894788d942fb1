/** Polling the members of a cluster for their leader and term. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Prng } from "../../../src/base/prng.ts";
import { MemberProbe } from "../../../src/harness/cluster/probe.ts";
import { ProbedCluster } from "../../../src/harness/cluster/probed-cluster.ts";
import { MemberHttp } from "../../../src/harness/host/member-http.ts";

class OneMember extends ProbedCluster {
  readonly members = [{ name: "n1" }];
}

for (const [variables, expected] of [
  ['{"raft.status":{"term":9,"raftState":"StateCandidate"}}', 9],
  ['{"raft.status":{"term":"9"}}', 2],
  ["{}", 2],
  ["404 page not found", 2],
] as const)
  test(`a candidate whose Status has term 2 is in term ${expected} if /debug/vars is ${variables}`, async (t) => {
    t.mock.method(MemberProbe.prototype, "status", async () => ({ memberId: 1n, leaderId: 0n, term: 2 }));
    t.mock.method(MemberHttp.prototype, "request", async () => ({ status: 200, body: Buffer.from(variables) }));
    const cluster = new OneMember(new Map([["n1", "http://127.0.0.1:1"]]), new Prng(1), {});
    const terms: number[] = [];
    assert.equal(await cluster.leader((_member, term) => terms.push(term)), null);
    await setImmediate();
    assert.deepEqual(terms, [expected]);
  });

test("the poll does not wait for a candidate's term", async (t) => {
  t.mock.method(MemberProbe.prototype, "status", async () => ({ memberId: 1n, leaderId: 0n, term: 2 }));
  t.mock.method(MemberHttp.prototype, "request", () => new Promise(() => undefined));
  const cluster = new OneMember(new Map([["n1", "http://127.0.0.1:1"]]), new Prng(1), {});
  assert.equal(await Promise.race([cluster.leader(() => undefined), setImmediate("waiting")]), null);
});

class ThreeMembers extends ProbedCluster {
  readonly members = [{ name: "n1" }, { name: "n2" }, { name: "n3" }];
}

const silent = () => new Promise(() => undefined);
const following = (memberId: bigint) => async () => ({ memberId, leaderId: 2n, term: 3 });

for (const [what, statuses, expected] of [
  ["does not wait for a paused member", [silent, following(2n), following(3n)], { member: "n2", term: 3 }],
  ["waits for a majority, which a failed request is no part of", [silent, following(2n), async () => null], "waiting"],
] as const)
  test(`a watch for the leader ${what}`, async (t) => {
    const remaining = [...statuses];
    t.mock.method(MemberProbe.prototype, "status", () => remaining.shift()());
    t.mock.timers.enable({ apis: ["setTimeout"] });
    const endpoints = new Map(["n1", "n2", "n3"].map((name) => [name, "http://127.0.0.1:1"]));
    const leader = new ThreeMembers(endpoints, new Prng(1), {}).leader(() => undefined);
    await setImmediate();
    t.mock.timers.tick(100);
    assert.deepEqual(await Promise.race([leader, setImmediate("waiting")]), expected);
  });

test("a repeated task waits for a paused member's revision once, and again only after it has responded", async (t) => {
  const serving = async () => ({ memberId: 1n, revision: 7 });
  let status: () => Promise<unknown> = async () => null;
  t.mock.method(MemberProbe.prototype, "status", () => status());
  const cluster = new OneMember(new Map([["n1", "http://127.0.0.1:1"]]), new Prng(1), {});
  const revisions = (options) => Promise.race([cluster.revisions(options), setImmediate("waiting")]);
  const skipping = { skipsSilent: true };
  assert.deepEqual(await revisions(skipping), { n1: null });
  const pending = [];
  status = () => new Promise((resolve) => pending.push(resolve));
  for (let turn = 0; turn < 3; turn++) assert.deepEqual(await revisions(skipping), { n1: null });
  assert.equal(pending.length, 1);
  assert.equal(await revisions({}), "waiting");
  status = serving;
  pending[0](serving());
  await setImmediate();
  assert.deepEqual(await revisions(skipping), { n1: 7 });
});

test("the poll for the leader sends no Status request to a member that is being removed", async (t) => {
  class Shrinking extends ThreeMembers {
    override expectsRemoval = (member: string) => member === "n3";
  }
  let asked = 0n;
  t.mock.method(MemberProbe.prototype, "status", () => following(++asked)());
  const endpoints = new Map(["n1", "n2", "n3"].map((name) => [name, "http://127.0.0.1:1"]));
  assert.deepEqual(await new Shrinking(endpoints, new Prng(1), {}).leader(), { member: "n2", term: 3 });
  assert.equal(asked, 2n);
});

test("a leader that has exited is none until it responds as the leader again, except to a watcher", async (t) => {
  const elected = { member: "n2", term: 3 };
  let ofLeader: object | null = { memberId: 2n, leaderId: 2n, term: 3 };
  let asked = 0;
  t.mock.method(MemberProbe.prototype, "status", async () => {
    const memberId = BigInt((asked++ % 3) + 1);
    return memberId === 2n ? ofLeader : { memberId, leaderId: 2n, term: 3 };
  });
  const cluster = new ThreeMembers(
    new Map(["n1", "n2", "n3"].map((name) => [name, "http://127.0.0.1:1"])),
    new Prng(1),
    {},
  );
  assert.deepEqual(await cluster.leader(), elected);
  ofLeader = null;
  assert.deepEqual(await cluster.leader(), elected, "a paused leader is still the leader");
  cluster["ended"].add("n2");
  assert.equal(await cluster.leader(), null);
  assert.deepEqual(await cluster.leader(() => undefined), elected);
  ofLeader = { memberId: 2n, leaderId: 0n, term: 3 };
  assert.equal(await cluster.leader(), null, "it has restarted as a follower");
  ofLeader = { memberId: 2n, leaderId: 2n, term: 4 };
  assert.deepEqual(await cluster.leader(), { member: "n2", term: 4 });
});
