/** Tests the partition topologies, and that a cut is verified in each of its modes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { clientProxy } from "../../../../src/harness/cluster/proxies.ts";
import { CUT_MODES } from "../../../../src/harness/faults/network/cut.ts";
import {
  bridge,
  type GroupChoice,
  type Isolation,
  isolate,
  ring,
} from "../../../../src/harness/faults/network/isolate.ts";
import { dial, eventually } from "../../../toxiproxy/support.ts";
import { begin, fakeCluster } from "../support.ts";

const timeout = 30_000;
const names = (count: number): readonly string[] => Array.from({ length: count }, (_, i) => `n${i + 1}`);

/** For each member, the members that it is connected to in both directions, itself included. */
function reach(all: readonly string[], { pairs }: Isolation): ReadonlyMap<string, readonly string[]> {
  const cut = new Set(pairs.map((pair) => pair.join()));
  const both = (a: string, b: string): boolean => !cut.has([a, b].join()) && !cut.has([b, a].join());
  return new Map(all.map((a) => [a, all.filter((b) => a === b || both(a, b))]));
}

test("a minority is isolated as a group and leaves a quorum; a majority is isolated member by member", async () => {
  for (const count of [3, 4, 5, 7]) {
    const all = names(count);
    const quorum = Math.floor(count / 2) + 1;
    const cluster = {
      members: all.map((name) => ({ name })),
      spares: [],
      leader: async () => ({ member: "n2", term: 1 }),
    };
    const of = (choice: GroupChoice, direction: "in" | "out" | null = null): Promise<Isolation> =>
      isolate(choice, direction, {
        cluster: cluster as never,
        prng: new Prng(count),
        interrupted: new AbortController().signal,
      });
    const minority = await of("minority");
    for (const [name, reached] of reach(all, minority))
      assert.equal(reached.length, minority.members.includes(name) ? count - quorum : quorum, name);
    const majority = await of("majority");
    assert.equal(majority.members.length, quorum);
    for (const reached of reach(all, majority).values()) assert.ok(reached.length < quorum);
    const inbound = await of("leader", "in");
    assert.deepEqual(
      inbound.pairs,
      all.filter((name) => name !== "n2").map((other) => [other, "n2"]),
    );
  }
});

test("the halves of a bridge meet in a follower, and each member of a ring sees a different majority", () => {
  for (const count of [3, 5, 7])
    for (let seed = 0; seed < 10; seed++) {
      const all = names(count);
      const bridged = bridge(all, "n1", new Prng(seed));
      const [middle = ""] = bridged.members;
      assert.notEqual(middle, "n1");
      for (const [name, reached] of reach(all, bridged))
        assert.equal(reached.length, name === middle ? count : Math.floor(count / 2) + 1);
    }
  for (const count of [4, 5, 6, 7]) {
    const quorums = [...reach(names(count), ring(names(count), new Prng(1))).values()];
    assert.equal(new Set(quorums.map((each) => each.join())).size, count);
    for (const each of quorums) assert.ok(each.length > count / 2 && each.length < count);
  }
});

test("a one-way partition blocks one direction and verifies that the other is open", { timeout }, async (t) => {
  const { cluster } = await fakeCluster(t);
  const { effect, metrics, heal } = begin({ kind: "partition", isolate: "leader", direction: "in" }, cluster);
  const { verifyAtEnd } = await effect;
  assert.equal(await verifyAtEnd?.(), null);
  assert.equal(metrics.get("held back"), undefined, "our own probe is not reported as blocked traffic");
  await heal();
});

for (const as of CUT_MODES.filter((mode) => mode !== "blackhole"))
  test(`connections that a cut (${as}) closes are counted`, { timeout }, async (t) => {
    const { cluster, listen } = await fakeCluster(t);
    const address = listen.get(clientProxy("n2")) ?? "";
    const peer = await dial(t, address);
    const { effect, metrics, heal } = begin({ kind: "cut-clients", member: "leader", as }, cluster);
    const { verifyAtEnd } = await effect;
    // A rejected connection is already closed.
    if (!peer.closed) peer.socket.write(Buffer.alloc(5000));
    if (as !== "drop") await eventually(() => peer.closed);
    else await eventually(async () => (await verifyAtEnd?.()) === null);
    assert.equal(await verifyAtEnd?.(), null);
    assert.ok((metrics.get("connections cut") ?? 0) >= 1);
    await heal();
  });

test("a cut whose toxics were removed externally is unproven", { timeout }, async (t) => {
  const { cluster, toxiproxy, listen } = await fakeCluster(t);
  const { effect, heal } = begin({ kind: "cut-clients", member: "leader", as: "drop" }, cluster);
  const { verifyAtEnd } = await effect;
  await toxiproxy.reset();
  const peer = await dial(t, listen.get(clientProxy("n2")) ?? "");
  peer.socket.write("1");
  await peer.until(() => peer.length === 1);
  assert.match((await verifyAtEnd?.()) ?? "", /^\d+ bytes leaked from clients to n2, n2 to clients$/);
  await heal();
});

test("a flapping partition is switched off and on repeatedly", { timeout }, async (t) => {
  const { cluster, toxiproxy } = await fakeCluster(t);
  const { effect, metrics, heal } = begin({ kind: "partition", isolate: "leader", everyMs: 5 }, cluster);
  const { sustain, verifyAtEnd } = await effect;
  const ended = new AbortController();
  const sustained = sustain?.(ended.signal);
  let changes = 0;
  let cut = true;
  while (changes < 4) {
    const text = await fetch(`${toxiproxy.url}/proxies`).then((answer) => answer.text());
    if (text.includes('"timeout"') !== cut) changes++;
    cut = text.includes('"timeout"');
  }
  ended.abort();
  await sustained;
  assert.equal(
    typeof (await verifyAtEnd?.()),
    cut ? "object" : "string",
    "verification sends traffic only while the cut is on",
  );
  assert.ok(metrics.has("connections cut"));
  await heal();
});

test("a member that joins during a partition is cut off too", async (t) => {
  const { cluster } = await fakeCluster(t);
  const spares = [{ name: "n4", clientEndpoint: "", directClientEndpoint: "", peerUrl: "" }];
  const context = { cluster: { ...cluster, spares }, prng: new Prng(1), interrupted: t.signal };
  assert.deepEqual((await isolate("leader", "out", context)).pairs.map(String), ["n2,n1", "n2,n3", "n2,n4"]);
  const { pairs } = bridge(["n1", "n2", "n3"], "n2", new Prng(1), ["n4"]);
  assert.equal(pairs.filter((pair) => pair.includes("n4")).length, 2);
});
