/** A client with one address in front of several members, against real members in logical time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClientOptions } from "../../src/client/client.ts";
import { LogicalCluster, type TestClient } from "./logical-cluster.ts";
import { track } from "./logical-network.ts";

const RECOVERY_MS = 5000;

/** A client whose connections go to `hosts` in turn, whatever their health. */
function behind(cluster: LogicalCluster, hosts: readonly string[], options: Partial<ClientOptions> = {}): TestClient {
  const client = cluster.connect({ endpoints: ["service"], ...options });
  client.network.resolve = () => hosts[client.network.dials % hosts.length] as string;
  return client;
}

for (const fault of ["freeze", "isolate"] as const)
  for (const role of ["leader", "follower"] as const)
    test(`${fault} the ${role}: the client leaves it with its session, lock, watch and reads`, async () => {
      const cluster = await LogicalCluster.start();
      const victim = cluster[role];
      // The first new connection leads to the faulty member again.
      const { etcd, network } = behind(cluster, [victim, ...cluster.startingWith(victim)]);
      const session = await cluster.run(etcd.session({ ttl: 10 }));
      const lock = await cluster.run(session.acquire("lock"));
      const watcher = etcd.watch({ key: "k" });
      await cluster.run(watcher.ready);
      await cluster.advance(3000);

      cluster[fault](victim);
      const reads = [etcd.get("k"), etcd.client.kv.rangeStream({ key: "k" }, () => {})].map(track<unknown>);
      const inFlight = track(etcd.put("in flight", "v"));
      const event = track(watcher.next());
      await cluster.advance(RECOVERY_MS);
      assert.deepEqual(new Set(reads.map(({ state }) => state)), new Set(["resolved"]));
      await cluster.run(etcd.put("k", "v"));
      assert.ok((await cluster.until(() => event.state === "resolved", "the event")) < 100);
      await cluster.until(() => inFlight.state !== "pending", "the timeout of the write");
      assert.equal((inFlight.error as Error).name, "OutcomeUnknown");
      assert.equal(await cluster.run(etcd.get("in flight")), null, "the write is not sent again");

      await cluster.until(() => !network.connected.includes(victim), "the old connection is closed");
      await cluster.advance(5000);
      assert.equal(lock.signal.aborted, false);
      assert.equal(network.connected.length, 1);
      assert.deepEqual(etcd.client.endpoints, [{ endpoint: "service", state: "healthy", reason: "" }]);
    });

test("a write waits for the search instead of going to a member that is known to be cut off", async () => {
  const cluster = await LogicalCluster.start();
  const { etcd, network } = behind(cluster, [cluster.follower, cluster.leader]);
  await cluster.run(etcd.watch({ key: "k" }).ready);
  cluster.isolate(cluster.follower);
  await cluster.until(() => network.dials === 2, "the search");
  await cluster.run(etcd.put("k", "v"));
});

for (const outcome of ["resolved", "rejected"] as const)
  test(`a write without a timeout outlives the move, and is ${outcome} on the old connection`, async () => {
    const cluster = await LogicalCluster.start();
    const { etcd, network } = behind(cluster, [cluster.follower, cluster.leader]);
    await cluster.run(etcd.get("k"));
    network.hold([cluster.follower], ["responses"]);
    const write = track(etcd.put("k", "v", { timeoutMs: Number.POSITIVE_INFINITY }));
    assert.equal(await cluster.run(etcd.get("k")), "v");
    assert.equal(write.state, "pending");
    if (outcome === "resolved") network.release();
    await cluster.until(() => network.connected.length === 1, "the old connection is closed");
    assert.equal(write.state, outcome);
  });

test("clients that only read serializably, stream ranges or have short timeouts leave too", async () => {
  const cluster = await LogicalCluster.start();
  const hosts = [cluster.follower, cluster.leader];
  const stale = behind(cluster, hosts).etcd;
  const streaming = behind(cluster, hosts).etcd;
  const impatient = behind(cluster, hosts, { timeoutMs: 100 }).etcd;
  await cluster.run(Promise.all([stale, streaming, impatient].map((etcd) => etcd.get("k"))));
  cluster.isolate(cluster.follower);
  const range = track(streaming.client.kv.rangeStream({ key: "k" }, () => {}));
  for (let ms = 0; ms < RECOVERY_MS; ms += 500) {
    track(stale.get("k", { serializable: true }));
    track(impatient.put("k", "v"));
    await cluster.advance(500);
  }
  assert.equal(range.state, "resolved");
  assert.equal(await cluster.run(stale.get("k", { serializable: true })), "v");
});

test("a learner behind the address is left, and its error is reported if there is no other member", async () => {
  const cluster = await LogicalCluster.start();
  cluster.learners.add("n1");
  await cluster.run(behind(cluster, ["n1", "n1", "n2"]).etcd.put("k", "v"));
  await cluster.run(behind(cluster, ["n1", "n1", "n2"]).etcd.watch({ key: "k" }).ready);
  const refusal = { message: "etcdserver: rpc not supported for learner" };
  const startMs = cluster.clock.nowMs;
  await assert.rejects(cluster.run(behind(cluster, ["n1"]).etcd.put("k", "v")), refusal);
  assert.ok(cluster.clock.nowMs - startMs < 3000);
  await assert.rejects(cluster.run(behind(cluster, ["n1"]).etcd.watch({ key: "k" }).ready), refusal);
});

test("two addresses that lead to the same faulty member are both searched", async () => {
  const cluster = await LogicalCluster.start();
  const { follower, leader } = cluster;
  const { etcd } = behind(cluster, [follower, follower, leader], { endpoints: ["a", "b"] });
  await cluster.run(etcd.get("k"));
  cluster.isolate(follower);
  await cluster.advance(2000);
  await cluster.run(etcd.put("k", "v"));
});

for (const fault of ["freeze", "isolate"] as const)
  test(`${fault} two members: clients that have the members' own addresses open no connection`, async () => {
    const cluster = await LogicalCluster.start();
    const clients = [
      cluster.connect(),
      cluster.connect({ endpoints: ["n1"] }),
      cluster.connect({ endpoints: ["n1", "n2"] }),
      behind(cluster, cluster.hosts, { endpoints: ["alias1", "alias2", "alias3"] }),
    ];
    const watchers = clients.map(({ etcd }) => etcd.watch({ key: "k" }));
    await cluster.advance(1500);
    const dials = (): number[] => clients.map(({ network }) => network.dials);
    const before = dials();
    cluster[fault]("n2");
    cluster[fault]("n3");
    await cluster.advance(10_000);
    assert.deepEqual(dials(), before);
    cluster.heal();
    await cluster.run(cluster.connect().etcd.put("k", "v"));
    await cluster.run(Promise.all(watchers.map((watcher) => watcher.next())));
  });

test("a client that starts without a quorum searches three endpoints at about the pace of one", async () => {
  const cluster = await LogicalCluster.start();
  cluster.isolate("n2");
  cluster.isolate("n3");
  const { etcd, network } = cluster.connect();
  track(etcd.watch({ key: "k" }).ready);
  await cluster.advance(10_000);
  assert.ok(network.dials <= 3 + 15, `${network.dials} dials`);
});

test("the members' own addresses are dialled again if the network drops all connections", async () => {
  const cluster = await LogicalCluster.start();
  const { etcd, network } = cluster.connect();
  await cluster.run(etcd.get("k"));
  network.forget();
  await cluster.run(etcd.get("k", { timeoutMs: RECOVERY_MS }));
});

test("addresses that once led to all members are searched after they have reconnected to one", async () => {
  const cluster = await LogicalCluster.start();
  const { follower, leader } = cluster;
  const hosts = [...cluster.hosts, follower, follower, follower, leader];
  const { etcd, network } = behind(cluster, hosts, { endpoints: ["a", "b", "c"] });
  await cluster.run(etcd.get("k"));
  cluster.isolate(follower);
  network.reset();
  await cluster.run(etcd.get("k", { timeoutMs: RECOVERY_MS }));
});

test("endpoint sync keeps the route that has replaced a configured one", async () => {
  const cluster = await LogicalCluster.start();
  const { etcd, network } = cluster.connect({ endpoints: ["service"], syncIntervalMs: 1000 });
  let ready = cluster.follower;
  network.resolve = (host) => (host === "service" ? ready : "unroutable");
  await cluster.run(etcd.get("k"));
  cluster.isolate(ready);
  ready = cluster.leader;
  await cluster.advance(RECOVERY_MS + 2000);
  await cluster.run(etcd.put("k", "v", { timeoutMs: 500 }));
});

test("a member that recovers keeps its connection and its streams", async () => {
  const cluster = await LogicalCluster.start(1);
  const { etcd, network } = cluster.connect();
  await cluster.run(etcd.watch({ key: "k" }).ready);
  network.hold(["n1"]);
  await cluster.until(() => network.connected.length === 2, "the search");
  network.release();
  await cluster.advance(2000);
  assert.deepEqual([cluster.callsOf("Watch"), network.connected], [1, ["n1"]]);
});

test("a connection that still delivers is not replaced because its probe is late", async () => {
  const cluster = await LogicalCluster.start(1);
  const { etcd, network } = cluster.connect();
  const writer = cluster.connect().etcd;
  await cluster.run(etcd.watch({ key: "k" }).ready);
  network.hold(["n1"], ["requests"]);
  for (let i = 0; i < 10; i++) await cluster.run(Promise.all([writer.put("k", "v"), cluster.sleep(400)]));
  assert.equal(network.dials, 1);
  assert.ok((await cluster.until(() => network.dials === 2, "a search, once it is silent")) < 1500);
});

test("a connection is not replaced while its responses arrive later and later", async () => {
  const cluster = await LogicalCluster.start(1);
  const { etcd, network } = cluster.connect();
  const writer = cluster.connect().etcd;
  await cluster.run(etcd.watch({ key: "k" }).ready);
  for (let i = 0; i < 120; i++) {
    network.congest(200);
    await cluster.run(Promise.all([writer.put("k", "v"), cluster.sleep(100)]));
  }
  assert.deepEqual([network.dials, cluster.callsOf("Watch")], [1, 1]);
  network.forget();
  assert.ok((await cluster.until(() => network.dials === 2, "a search, once it is silent")) < 1500);
});

test("a search without success backs off, and ends when the client is idle or closed", async () => {
  const cluster = await LogicalCluster.start();
  const hosts = [cluster.follower];
  const watching = behind(cluster, hosts);
  const idle = behind(cluster, hosts);
  const unchecked = behind(cluster, hosts, { healthChecks: false });
  for (const { etcd } of [watching, unchecked]) await cluster.run(etcd.watch({ key: "k" }).ready);
  cluster.isolate(cluster.follower);
  track(idle.etcd.get("k"));
  await cluster.advance(20_000);
  assert.deepEqual([idle.network.timers, idle.network.connected, unchecked.network.dials], [0, hosts, 1]);
  const { etcd, network } = watching;
  const { dials } = network;
  assert.ok((await cluster.until(() => network.dials === dials + 2, "two more dials")) >= 2500);
  await cluster.run(etcd.close());
  assert.deepEqual([network.timers, network.connected], [0, []]);
});

test("a quiet watch and a mirror survive a compaction and a move to another member", async () => {
  const cluster = await LogicalCluster.start();
  const hosts = [cluster.follower, cluster.leader];
  const { etcd } = behind(cluster, hosts);
  const writer = behind(cluster, [cluster.leader]).etcd;
  const mirror = await cluster.run(etcd.mirror("k"));
  const watcher = etcd.watch({ key: "k" });
  const control = behind(cluster, hosts, { watchProgress: false }).etcd.watch({ key: "k" });
  await cluster.run(Promise.all([watcher.ready, control.ready]));
  await cluster.until(() => cluster.callsOf("Status") === 1, "the member is identified");
  let revision = 0;
  for (let i = 0; i < 3; i++) revision = await cluster.run(writer.put("other", "v"));
  await cluster.run(writer.client.kv.compact({ revision }));
  await cluster.advance(2100);
  cluster.isolate(cluster.follower);
  await cluster.run(writer.put("k", "v"));
  assert.equal((await cluster.run(watcher.next())).value?.value, "v");
  await assert.rejects(cluster.run(control.next()), { compactRevision: revision });
  await cluster.until(() => mirror.has("k"), "the mirror follows");
  assert.equal(cluster.callsOf("Range"), 1, "the mirror did not list again");
});
