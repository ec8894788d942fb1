/** Tests the delays between sites, and the faults on sites and links, on real proxies. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { FAULT_KINDS } from "../../../../src/harness/faults/catalogue.ts";
import { Injection } from "../../../../src/harness/faults/injection.ts";
import { measureSiteRoundTrips } from "../../../../src/harness/faults/network/site-round-trips.ts";
import { applyTopology } from "../../../../src/harness/faults/network/topology.ts";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import type { Fault } from "../../../../src/harness/model/plan.ts";
import type { Topology } from "../../../../src/harness/model/topology.ts";
import { faultWarnings } from "../../../../src/harness/run/evaluate/fault-warnings.ts";
import { ToxiproxyClient } from "../../../../src/toxiproxy/client.ts";
import { dial, startServer } from "../../../toxiproxy/support.ts";
import { fakeCluster, killable } from "../support.ts";

/** n1 and n3 are in east, and n2 is in west. */
const TOPOLOGY: Topology = { sites: ["east", "west"], rttMs: 41, clients: "east" };
const NEVER = new AbortController().signal;
const LATENCY = { kind: "latency", member: null, direction: null, delayMs: 30, jitterMs: 0, kilobytesPerSecond: null };

async function sites(t: TestContext, topology = TOPOLOGY) {
  const fake = await fakeCluster(t);
  const { toxiproxy, listen } = fake;
  // The fault `latency` measures round trips to the members, which here hang up at once.
  const url = `http://${(await startServer(t, (socket) => void socket.destroy())).address}`;
  const members = fake.cluster.members.map((one) => ({ ...one, clientEndpoint: url, directClientEndpoint: url }));
  const cluster = killable({ ...fake, cluster: { ...fake.cluster, members } });
  const roundTrips = await applyTopology(cluster, topology, NEVER);
  const options = { cluster, topology, toxiproxy, kinds: FAULT_KINDS, seed: 1, putLarge: () => false, nowNs: () => 0 };
  const events: RunEvent[] = [];
  return {
    cluster,
    events,
    roundTrips,
    inject: (fault: Fault) =>
      Injection.begin(
        { name: "f", fault, durationMs: 1 },
        { ...options, record: (event) => events.push(event) },
        NEVER,
      ),
    /** The proxies that have a toxic of the fault. */
    async affected(): Promise<readonly string[]> {
      const all = await Promise.all(
        [...listen.keys()].map(async (name) => [name, await toxiproxy.toxics(name)] as const),
      );
      return all.flatMap(([name, toxics]) => (toxics.some((toxic) => toxic.startsWith("f-")) ? name : [])).sort();
    },
    async roundTripMs(proxy: string, text = "x"): Promise<number> {
      const peer = await dial(t, listen.get(proxy) as string);
      const startMs = performance.now();
      peer.socket.write(text);
      await peer.until(({ length }) => length === text.length);
      return performance.now() - startMs;
    },
  };
}

test("only the links between sites are delayed, by half the round trip in each direction", async (t) => {
  const { cluster } = await sites(t);
  const proxies = await (await fetch(`${cluster.proxyUrl}/proxies`)).json();
  const delays = Object.entries(proxies).flatMap(([name, { toxics }]) =>
    toxics.length === 0 ? [] : [[name, toxics.flatMap(({ attributes }) => attributes.latency_us ?? [])]],
  );
  assert.deepEqual(Object.fromEntries(delays), {
    "client-n2": [20_500, 20_500],
    "peer-n1-n2": [20_500, 20_500],
    "peer-n2-n1": [20_500, 20_500],
    "peer-n2-n3": [20_500, 20_500],
    "peer-n3-n2": [20_500, 20_500],
  });
});

test("faults take exactly the links of a site or a name, and the sites' delay outlasts their healing", async (t) => {
  const { inject, affected, roundTripMs } = await sites(t);
  const across = ["peer-n1-n2", "peer-n2-n1", "peer-n2-n3", "peer-n3-n2"];
  const cases: readonly (readonly [Fault, readonly string[]])[] = [
    [{ kind: "partition", isolate: { site: "east" } }, across],
    [{ kind: "partition", isolate: { site: "west" }, as: "reject" }, []],
    [{ kind: "cut-link", between: "east/west", as: "reset" }, across],
    [{ kind: "cut-link", between: "n2/n1" }, ["peer-n1-n2", "peer-n2-n1"]],
    [{ ...LATENCY, between: "members", member: { site: "east" } }, across],
    [{ ...LATENCY, between: "clients", member: { site: "east" } }, ["client-n1", "client-n3"]],
    [{ kind: "packet-loss", between: "west/n3", member: null, direction: null, percent: 1 }, across.slice(2)],
  ];
  for (const [fault, proxies] of cases) {
    const injection = await inject(fault);
    assert.deepEqual(await affected(), proxies, JSON.stringify(fault));
    assert.ok((await injection.end(AbortSignal.abort())).healed);
    assert.deepEqual(await affected(), []);
    assert.ok((await roundTripMs("peer-n1-n2")) >= 41, JSON.stringify(fault));
  }
});

test("a fault's delay adds to the sites'", async (t) => {
  const { inject, roundTripMs } = await sites(t);
  const injection = await inject({ ...LATENCY, between: "east/west" });
  assert.ok((await roundTripMs("peer-n2-n3")) >= 41 + 2 * 30);
  assert.equal((await injection.end(AbortSignal.abort())).unverified, null);
});

test("a site's members are killed together", async (t) => {
  const { inject, cluster } = await sites(t);
  const injection = await inject({ kind: "kill", member: { site: "east" } });
  assert.deepEqual(
    cluster.members.flatMap(({ name, pid }) => (pid === null ? name : [])),
    ["n1", "n3"],
  );
  await injection.end(AbortSignal.abort());
});

test("a fault on a site without members is not injected", async (t) => {
  const { inject } = await sites(t);
  const injection = await inject({ kind: "kill", member: { site: "north" } });
  assert.equal((await injection.end(AbortSignal.abort())).unverified?.cause, "not-injected");
});

test("packet loss warns of a connection that sends more than CUBIC carries, but not of several that share it", async (t) => {
  const { inject, roundTripMs, events } = await sites(t);
  const loss = { kind: "packet-loss", between: "n1/n2", member: null, direction: null, percent: 5 };
  const shared = await inject(loss);
  await Promise.all([1, 2, 3].map(() => roundTripMs("peer-n1-n2", "x".repeat(150_000))));
  await shared.end(AbortSignal.abort());
  assert.deepEqual(faultWarnings(events), []);
  const exceeded = await inject(loss);
  await roundTripMs("peer-n1-n2", "x".repeat(500_000));
  await exceeded.end(AbortSignal.abort());
  assert.match(faultWarnings(events)[0]?.summary ?? "", /^Fault f: a connection from n\d to n\d .* about 193 KB\/s/);
});

test("packet loss is verified only if it lost a packet", async (t) => {
  const { inject, roundTripMs } = await sites(t);
  const loss = { kind: "packet-loss", between: "n1/n2", member: null, direction: null, percent: 5 };
  assert.equal((await (await inject(loss)).end(AbortSignal.abort())).unverified?.cause, "no-effect");
  const injection = await inject(loss);
  // Of these 550 segments, all would get through once in 10^12 times.
  assert.ok((await roundTripMs("peer-n1-n2", "x".repeat(400_000))) >= 2 * 41);
  assert.equal((await injection.end(AbortSignal.abort())).unverified, null);
});

test("a round trip that rounds to 0 ms is known although no member serves", async (t) => {
  const { cluster } = await sites(t);
  assert.deepEqual(
    await measureSiteRoundTrips([2, 0.4], cluster, new ToxiproxyClient(cluster.proxyUrl), false, NEVER),
    [
      { requestedMs: 0.4, measuredMs: 0 },
      { requestedMs: 2, measuredMs: null },
    ],
  );
});

test("fractions reach the toxics of sites, delays and losses, also if no member serves the measurement", async (t) => {
  const { cluster, inject, roundTrips, roundTripMs } = await sites(t, { ...TOPOLOGY, rttMs: 1.2 });
  assert.deepEqual(roundTrips, [{ requestedMs: 1.2, measuredMs: null }]);
  const loss = { kind: "packet-loss", between: "n1/n2", member: null, direction: null, percent: 5 };
  for (const [fault, expected] of [
    [
      { ...LATENCY, between: "n1/n2", delayMs: 0.3, jitterMs: 0.1 },
      { latency_us: 300, jitter_us: 100 },
    ],
    [loss, { ppm: 50_000, rtt_us: 1200 }],
  ]) {
    const injection = await inject(fault);
    const toxics = await (await fetch(`${cluster.proxyUrl}/proxies/peer-n1-n2/toxics`)).json();
    const upstream = toxics.filter(({ stream }) => stream === "upstream").map(({ attributes }) => attributes);
    assert.deepEqual(upstream, [{ latency_us: 600, jitter_us: 0 }, {}, expected]);
    await roundTripMs("peer-n1-n2", "x".repeat(400_000));
    assert.equal((await injection.end(AbortSignal.abort())).unverified, null);
  }
});
