/** Tests the fault `partition` on real proxies in front of echo servers. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { MemberChoice } from "../../../../src/harness/model/plan.ts";
import { dial, type Peer } from "../../../toxiproxy/support.ts";
import { begin, type FakeCluster, fakeCluster, type InjectedFault } from "../support.ts";

const timeout = 30_000;

interface Link {
  readonly name: string;
  readonly peer: Peer;
}

const partition = (
  { cluster }: FakeCluster,
  isolate: MemberChoice,
  seed = 1,
  interrupted?: AbortSignal,
): InjectedFault => begin({ kind: "partition", isolate }, cluster, seed, interrupted);

async function dialAll(t: TestContext, { listen }: FakeCluster): Promise<readonly Link[]> {
  const links = await Promise.all([...listen].map(async ([name, address]) => ({ name, peer: await dial(t, address) })));
  for (const { peer } of links) peer.socket.write("1");
  await Promise.all(links.map(({ peer }) => peer.until(() => peer.length === 1)));
  return links;
}

test("isolating the leader cuts only its peer links, and healing restores them", {
  timeout,
}, async (t) => {
  const fake = await fakeCluster(t);
  const before = await dialAll(t, fake);
  const { effect, heal } = partition(fake, "leader");
  const { members, verifyAtEnd } = await effect;
  assert.deepEqual(members, ["n2"]);
  assert.equal(await verifyAtEnd?.(), null);
  const isCut = (name: string): boolean => name.startsWith("peer-") && name.includes("n2");
  for (const { peer } of before) peer.socket.write("2");
  const open = before.filter(({ name }) => !isCut(name));
  assert.equal(open.length, 5, "three for clients, two between the others");
  await Promise.all(open.map(({ peer }) => peer.until(() => peer.length === 2)));
  await heal();
  const cut = before.filter(({ name }) => isCut(name));
  await Promise.all(cut.map(({ peer }) => peer.until(() => peer.closed)));
  assert.deepEqual(
    cut.map(({ peer }) => peer.length),
    [1, 1, 1, 1],
  );
  await dialAll(t, fake);
});

test("a follower is chosen by the seed and is never the leader", { timeout }, async (t) => {
  const fake = await fakeCluster(t);
  const chosen = new Set<string>();
  for (let seed = 0; seed < 6; seed++) {
    const { effect, heal } = partition(fake, "follower", seed);
    const { members } = await effect;
    chosen.add(members.join());
    await heal();
  }
  assert.deepEqual([...chosen].sort(), ["n1", "n3"]);
});

test("a partition that leaks is unproven, with the leaking links named", { timeout }, async (t) => {
  const fake = await fakeCluster(t);
  const { effect, heal } = partition(fake, "leader");
  const { verifyAtEnd } = await effect;
  // Reopen one link; the connections that the leader dials stay cut.
  for (const stream of ["upstream", "downstream"]) await fake.toxiproxy.removeToxic("peer-n1-n2", `test-1-${stream}`);
  const peer = await dial(t, fake.listen.get("peer-n1-n2") ?? "");
  peer.socket.write("1");
  await peer.until(() => peer.length === 1);
  assert.match((await verifyAtEnd?.()) ?? "", /^2 bytes leaked from n2 to n1, n1 to n2, /);
  await heal();
});

test("a partition stays verified when the isolated member claims a quorum, which is for the checks to report", {
  timeout,
}, async (t) => {
  const fake = await fakeCluster(t);
  const { effect, heal } = partition(fake, "leader");
  const { verifyAtEnd } = await effect;
  fake.claims.servesLinearizable = true;
  let revision = 10;
  Object.defineProperty(fake.claims, "revision", { get: () => revision++ });
  assert.equal(await verifyAtEnd?.(), null);
  await heal();
});

test("healing undoes a partially injected partition", { timeout }, async (t) => {
  const fake = await fakeCluster(t);
  await fake.toxiproxy.removeProxy("peer-n3-n2");
  const { effect, heal } = partition(fake, "leader");
  await assert.rejects(effect, /proxy not found/);
  const toxics = (): Promise<string> => fetch(`${fake.toxiproxy.url}/proxies`).then((answer) => answer.text());
  assert.ok((await toxics()).includes('"timeout"'));
  await heal();
  assert.equal((await toxics()).includes('"timeout"'), false);
});

test("without a leader there is nothing to isolate", { timeout }, async (t) => {
  const fake = await fakeCluster(t);
  fake.claims.leader = null;
  await assert.rejects(partition(fake, "leader", 1, AbortSignal.abort()).effect, /there is no leader/);
});
