/** --initial-election-tick-advance: when a member shortens its election timeout, and when it must not. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberId } from "../../../src/base/ids.ts";
import { ELECTION_MS, HEARTBEAT_MS, MemberCluster, type TestNode } from "../../support/members.ts";

function advancing(isConnected: (peer: MemberId) => boolean = () => true): MemberCluster {
  return new MemberCluster(3, { member: { electionAdvance: { isConnected } } });
}

async function startupMs(cluster: MemberCluster): Promise<number> {
  const startMs = cluster.clock.nowMs;
  await cluster.serving();
  return cluster.clock.nowMs - startMs;
}

test("a new cluster skips all but two ticks of the election timeout, once its members are connected", async () => {
  const normalMs = await startupMs(new MemberCluster(3));
  assert.equal(normalMs - (await startupMs(advancing())), ELECTION_MS - 2 * HEARTBEAT_MS);
  assert.equal(await startupMs(advancing((peer) => peer === 1n)), normalMs);
});

test("a member that restarts or joins waits a whole election timeout for the leader", async () => {
  const cluster = advancing();
  const leader = await cluster.serving();
  const follower = cluster.nodes.find((node) => node !== leader) as TestNode;
  cluster.isolate(follower);
  cluster.sent.length = 0;
  cluster.join(4);
  // Each start draws another timeout.
  for (let start = 0; start < 5; start++) {
    cluster.restart(follower);
    await cluster.advance(ELECTION_MS - 2 * HEARTBEAT_MS);
  }
  assert.ok(!cluster.sent.some(({ kind }) => kind === "pre-vote"));
});

test("an initial member that arrives after the first election does not depose the leader", async () => {
  const cluster = advancing();
  const late = cluster.node(2);
  cluster.isolate(late);
  await cluster.until(() => cluster.leader() !== null, "the first election");
  const leader = cluster.leader();
  const term = leader?.member.status.term;
  cluster.restart(late);
  cluster.heal();
  await cluster.advance(2 * ELECTION_MS);
  assert.equal(await cluster.serving(), leader);
  assert.equal(late.member.status.term, term);
});
