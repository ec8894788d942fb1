/** Tests where the fault `latency` places its toxics, and how round trips verify it. */

import assert from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { LaunchedCluster } from "../../../../src/harness/cluster/cluster.ts";
import { whyUnproven } from "../../../../src/harness/faults/kinds/latency.ts";
import { EMBEDDED_TOXIPROXY, proxyProgram } from "../../../../src/harness/faults/network/proxy-program.ts";
import { roundTripMs } from "../../../../src/harness/faults/network/round-trips.ts";
import type { Fault } from "../../../../src/harness/model/plan.ts";
import { launchCluster } from "../../../../src/harness/runtimes/process/launch.ts";
import { ToxiproxyClient } from "../../../../src/toxiproxy/client.ts";
import { nightlyTest } from "../../../support/nightly.ts";
import { findReal } from "../../../toxiproxy/servers.ts";
import { ETCD_TS } from "../../cluster/programs.ts";
import { temporaryDirectory } from "../../cluster/support.ts";
import { begin, fakeCluster, type InjectedFault } from "../support.ts";

const timeout = 90_000;

const latency = (settings: Partial<Fault>): Fault => ({
  kind: "latency",
  between: "members",
  member: null,
  direction: null,
  delayMs: 0,
  jitterMs: 0,
  kilobytesPerSecond: null,
  ...settings,
});

/** Lists every toxic as "PROXY STREAM TYPE". */
async function toxicsOf(url: string): Promise<readonly string[]> {
  type Answer = Record<string, { readonly toxics: readonly { readonly type: string; readonly stream: string }[] }>;
  const proxies = (await (await fetch(`${url}/proxies`)).json()) as Answer;
  return Object.entries(proxies)
    .flatMap(([proxy, { toxics }]) => toxics.map(({ type, stream }) => `${proxy} ${stream} ${type}`))
    .sort();
}

test("latency toxics are placed on exactly the selected links", { timeout }, async (t) => {
  const { cluster } = await fakeCluster(t);
  const toxicsFor = async (settings: Partial<Fault>): Promise<readonly string[]> => {
    const { effect, heal } = begin(latency({ delayMs: 5, ...settings }), cluster);
    await effect;
    const found = await toxicsOf(cluster.proxyUrl);
    await heal();
    assert.deepEqual(await toxicsOf(cluster.proxyUrl), []);
    return found;
  };
  const all = await toxicsFor({});
  assert.equal(all.length, 12, "six ordered pairs, each with an upstream and a downstream toxic");
  assert.ok(all.every((each) => /^peer-n\d-n\d (up|down)stream precise_latency$/.test(each)));
  assert.deepEqual(await toxicsFor({ member: "leader", direction: "out" }), [
    "peer-n1-n2 downstream precise_latency",
    "peer-n2-n1 upstream precise_latency",
    "peer-n2-n3 upstream precise_latency",
    "peer-n3-n2 downstream precise_latency",
  ]);
  assert.deepEqual(await toxicsFor({ member: "leader", direction: "in" }), [
    "peer-n1-n2 upstream precise_latency",
    "peer-n2-n1 downstream precise_latency",
    "peer-n2-n3 downstream precise_latency",
    "peer-n3-n2 upstream precise_latency",
  ]);
  assert.equal((await toxicsFor({ member: "leader" })).length, 8);
  assert.deepEqual(await toxicsFor({ between: "clients", member: "leader", kilobytesPerSecond: 9 }), [
    "client-n2 downstream bandwidth",
    "client-n2 downstream precise_latency",
    "client-n2 upstream bandwidth",
    "client-n2 upstream precise_latency",
  ]);
  assert.equal((await toxicsFor({ between: "clients" })).length, 6);
});

async function launch(t: TestContext, members: number, proxy = EMBEDDED_TOXIPROXY): Promise<LaunchedCluster> {
  let cluster: LaunchedCluster | null = null;
  const runDir = join(
    temporaryDirectory(t, () => cluster?.stop()),
    "run",
  );
  const target = ETCD_TS;
  cluster = await launchCluster({ members, runDir, target, proxy, seed: 1, keepData: false });
  return cluster;
}

const shortestMs = ({ trips }: InjectedFault, when: string): number =>
  Math.min(...Object.values(trips.get(when) ?? {}).map((ns) => (ns ?? Number.NaN) / 1e6));

async function measureAll(cluster: LaunchedCluster): Promise<void> {
  const revisions = await cluster.revisions();
  // With a bandwidth limit, the probe takes 50 ms to transfer, and the round trip must take at least half of that.
  const cases: readonly (readonly [settings: Partial<Fault>, minMs: number])[] = [
    [{ delayMs: 100, jitterMs: 10 }, 180],
    [{ delayMs: 100, member: "leader" }, 200],
    [{ delayMs: 100, member: "follower", direction: "in" }, 100],
    [{ kilobytesPerSecond: 100 }, 25],
    [{ kilobytesPerSecond: 100, member: "leader", direction: "in" }, 25],
    [{ kilobytesPerSecond: 100, member: "leader", direction: "out" }, 25],
    [{ between: "clients", delayMs: 100, kilobytesPerSecond: 100 }, 225],
  ];
  for (const [settings, minMs] of cases) {
    const begun = begin(latency(settings), cluster);
    const { prove } = await begun.effect;
    assert.equal(await prove(), null, JSON.stringify(settings));
    await begun.heal();
    const [before, during, after] = ["before", "during", "after"].map((when) => shortestMs(begun, when));
    assert.ok(during !== undefined && during >= minMs, `${JSON.stringify(settings)}: ${during} ms`);
    // The baseline round trips only have to exist: their size depends on the host.
    assert.ok(before !== undefined && after !== undefined && before > 0 && after > 0);
  }
  assert.deepEqual(await cluster.revisions(), revisions, "the probes do not change the store");
}

test("a latency is verified by longer round trips", { timeout }, async (t) => {
  await measureAll(await launch(t, 3));
});

test("a bandwidth is measured by the mean round trip, and a delay by the minimum", () => {
  const samplesMs = [50, 194, 2, 2, 2, 50];
  assert.equal(roundTripMs(samplesMs, 5000), 50);
  assert.equal(roundTripMs(samplesMs, 0), 2);
});

nightlyTest("a latency is also verified through Shopify's Toxiproxy", async (t) => {
  const real = await findReal();
  if (typeof real === "string") return t.skip(real);
  // Only the measurement has a timeout, because building Shopify's server can exceed it.
  await t.test("on every link", { timeout }, async (t) => {
    const proxy = proxyProgram("toxiproxy", { TOXIPROXY_SERVER: real.command[0] });
    await measureAll(await launch(t, 3, proxy));
  });
});

test("a latency is unproven if a response arrives too early, or none arrives", { timeout }, async (t) => {
  const cluster = await launch(t, 1);
  const { effect, heal } = begin(latency({ between: "clients", delayMs: 10_000 }), cluster);
  const { prove, members } = await effect;
  assert.deepEqual(members, ["n1"]);
  await new ToxiproxyClient(cluster.proxyUrl).reset();
  assert.match((await prove()) ?? "", /^n1 .* [\d.]+ ms.* 20000\.0 ms$/);
  await heal();
  const silent = begin(latency({ between: "clients", delayMs: 1 }), cluster);
  const verifySilent = (await silent.effect).prove;
  await cluster.kill("n1");
  assert.equal(await verifySilent(), whyUnproven({ n1: null }, 0));
  await silent.heal();
});

test("a target file's latency is verified by its links' traffic, as its reads may cross none", {
  timeout,
}, async (t) => {
  const role = { name: "store", count: 3, hasApi: true, hasLeader: false, hasPeers: true, links: [] };
  const verified = async (hasTraffic: boolean) => {
    const { cluster } = await fakeCluster(t, { hasTraffic });
    const described = { ...cluster, builds: { ...cluster.builds, initial: { ...ETCD_TS, role } } };
    // One member without peers answers every probe at once.
    const members = cluster.members.map((member) => ({ ...member, directClientEndpoint }));
    const { effect, heal } = begin(latency({ delayMs: 10_000 }), { ...described, members });
    const { prove, verifyAtEnd } = await effect;
    const reason = (await prove()) ?? (await verifyAtEnd?.());
    await heal();
    return reason;
  };
  const directClientEndpoint = (await launch(t, 1)).members[0]?.directClientEndpoint ?? "";
  assert.equal(await verified(true), null);
  assert.match((await verified(false)) ?? "", /the members have sent nothing through its proxies/);
});
