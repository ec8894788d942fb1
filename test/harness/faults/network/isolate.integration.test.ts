/** Who is cut off from whom, and that a cut says what it did, whatever it looks like to those who feel it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { clientProxy } from "../../../../src/harness/cluster/proxies.ts";
import { CUT_WAYS } from "../../../../src/harness/faults/network/cut.ts";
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

/** Whom each member reaches and is reached by, itself included. */
function reach(all: readonly string[], { pairs }: Isolation): ReadonlyMap<string, readonly string[]> {
  const cut = new Set(pairs.map((pair) => pair.join()));
  const both = (a: string, b: string): boolean => !cut.has([a, b].join()) && !cut.has([b, a].join());
  return new Map(all.map((a) => [a, all.filter((b) => a === b || both(a, b))]));
}

test("a minority goes as a group and leaves a quorum; of a majority everybody is alone", async () => {
  for (const count of [3, 4, 5, 7]) {
    const all = names(count);
    const quorum = Math.floor(count / 2) + 1;
    const cluster = {
      members: all.map((name) => ({ name })),
      spares: [],
      leader: async () => ({ member: "n2", term: 1 }),
    };
    const of = (choice: GroupChoice, way: "in" | "out" | null = null): Promise<Isolation> =>
      isolate(choice, way, {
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
    const deaf = await of("leader", "in");
    assert.deepEqual(
      deaf.pairs,
      all.filter((name) => name !== "n2").map((other) => [other, "n2"]),
    );
  }
});

test("the halves of a bridge meet in a follower, and nobody in a ring lacks a quorum or shares his", () => {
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

test("one way alone is silent, the other is seen to be open", { timeout }, async (t) => {
  const { cluster } = await fakeCluster(t);
  const { effect, figures, heal } = begin({ kind: "partition", isolate: "leader", way: "in" }, cluster);
  const { verifyAtEnd: lasted } = await effect;
  assert.equal(await lasted?.(), null);
  assert.ok((figures.get("held back") ?? 0) > 0);
  await heal();
});

for (const as of CUT_WAYS)
  test(`connections that end by ${as} are counted`, { timeout }, async (t) => {
    const { cluster, listen } = await fakeCluster(t);
    const address = listen.get(clientProxy("n2")) ?? "";
    const peer = await dial(t, address);
    const { effect, figures, heal } = begin({ kind: "cut-clients", member: "leader", as }, cluster);
    const { verifyAtEnd: lasted } = await effect;
    // What has been refused is closed already.
    if (!peer.closed) peer.socket.write(Buffer.alloc(5000));
    if (as !== "silence") await eventually(() => peer.closed);
    else await eventually(async () => (await lasted?.()) === null);
    assert.equal(await lasted?.(), null);
    assert.ok((figures.get("connections cut") ?? 0) >= 1);
    await heal();
  });

test("a cut that somebody else has lifted is told", { timeout }, async (t) => {
  const { cluster, toxiproxy, listen } = await fakeCluster(t);
  const { effect, heal } = begin({ kind: "cut-clients", member: "leader", as: "silence" }, cluster);
  const { verifyAtEnd: lasted } = await effect;
  await toxiproxy.reset();
  const peer = await dial(t, listen.get(clientProxy("n2")) ?? "");
  peer.socket.write("1");
  await peer.until(() => peer.length === 1);
  assert.match((await lasted?.()) ?? "", /^\d+ bytes passed from clients to n2, n2 to clients$/);
  await heal();
});

test("what comes and goes is there, is not, and is there again", { timeout }, async (t) => {
  const { cluster, toxiproxy } = await fakeCluster(t);
  const { effect, figures, heal } = begin({ kind: "partition", isolate: "leader", everyMs: 5 }, cluster);
  const { sustain: goOn, verifyAtEnd: lasted } = await effect;
  const ended = new AbortController();
  const going = goOn?.(ended.signal);
  let changes = 0;
  let cut = true;
  while (changes < 4) {
    const text = await fetch(`${toxiproxy.url}/proxies`).then((answer) => answer.text());
    if (text.includes('"timeout"') !== cut) changes++;
    cut = text.includes('"timeout"');
  }
  ended.abort();
  await going;
  assert.equal(typeof (await lasted?.()), cut ? "object" : "string", "nothing was sent while it was there");
  assert.ok(figures.has("connections cut"));
  await heal();
});

test("who joins during a cut does not reach across it", async (t) => {
  const { cluster } = await fakeCluster(t);
  const spares = [{ name: "n4", clientEndpoint: "", directClientEndpoint: "", peerUrl: "" }];
  const context = { cluster: { ...cluster, spares }, prng: new Prng(1), interrupted: t.signal };
  assert.deepEqual((await isolate("leader", "out", context)).pairs.map(String), ["n2,n1", "n2,n3", "n2,n4"]);
  const { pairs } = bridge(["n1", "n2", "n3"], "n2", new Prng(1), ["n4"]);
  assert.equal(pairs.filter((pair) => pair.includes("n4")).length, 2);
});
