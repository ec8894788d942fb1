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
