/** Health checks and failover, against real members in logical time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Interceptor } from "../../src/client/interceptor.ts";
import { GrpcError, StatusCode } from "../../src/grpc/status.ts";
import { KV } from "../../src/proto/gen/rpc.ts";
import { slowTest } from "../support/effort.ts";
import { LogicalCluster, type TestClient } from "./logical-cluster.ts";
import { track } from "./logical-network.ts";

const RECOVERY_MS = 5000;

/** An interceptor that lists each request as "Method@endpoint". */
function spy(): { readonly sent: string[]; readonly interceptors: Interceptor[] } {
  const sent: string[] = [];
  const interceptor: Interceptor = ({ method, endpoint }, next) => {
    sent.push(`${method.split("/").at(-1)}@${endpoint}`);
    return next();
  };
  return { sent, interceptors: [interceptor] };
}

for (const fault of ["freeze", "isolate"] as const)
  for (const role of ["leader", "follower"] as const)
    slowTest(
      `${fault} the ${role}: calls, watches and leases recover within 5 s, and no write is doubled`,
      async () => {
        const cluster = await LogicalCluster.start();
        const victim = cluster[role];
        const endpoints = cluster.startingWith(victim);
        const [busy, idle, watching] = [0, 1, 2].map(() => cluster.connect({ endpoints }).etcd);
        const keeping = cluster.connect({ endpoints: [...endpoints.slice(1), victim] }).etcd;
        assert.ok(busy && idle && watching);
        const seen: string[] = [];
        const mirror = await cluster.run(cluster.connect({ endpoints }).etcd.mirror("k/"));
        const watcher = watching.watch({ prefix: "k/" });
        void (async () => {
          for await (const { key } of watcher) seen.push(key);
        })();
        const session = await cluster.run(keeping.session({ ttl: 10 }));
        await cluster.run(Promise.all([watcher.ready, idle.get("k/0"), busy.get("k/0")]));

        cluster[fault](victim);
        const fresh = cluster.connect({ endpoints });
        if (fault === "freeze") fresh.network.hold([victim]);
        const reads = [];
        const writes = [];
        for (let ms = 0; ms < RECOVERY_MS; ms += 100) {
          reads.push(track(busy.get("k/0")));
          writes.push(track(busy.put(`k/${ms}`, "v")));
          await cluster.advance(100);
        }
        assert.deepEqual(new Set(reads.map(({ state }) => state)), new Set(["resolved"]), "no read fails or hangs");
        assert.ok(seen.includes("k/4900") && mirror.has("k/4900"), "the watches have caught up");
        const later = [busy, idle, fresh.etcd].flatMap((etcd, i) =>
          [0, 1, 2].map((j) => etcd.put(`k/later${i}${j}`, "v")),
        );
        const all = track(Promise.all(later));
        assert.ok((await cluster.until(() => all.state !== "pending", "the later writes")) <= 300);
        assert.equal(all.state, "resolved");

        await cluster.advance(10_000);
        cluster.heal();
        await cluster.advance(3000);
        const entries = await cluster.run(busy.list("k/"));
        assert.deepEqual(new Set(entries.map(({ version }) => version)), new Set([1]), "each write was applied once");
        assert.ok(entries.length >= writes.filter(({ state }) => state === "resolved").length + later.length);
        assert.deepEqual(seen.toSorted(), entries.map(({ key }) => key).toSorted());
        assert.equal(session.signal.aborted, false);
        await cluster.advance(100);
        assert.deepEqual(new Set(busy.client.endpoints.map(({ state }) => state)), new Set(["healthy"]));
      },
    );

slowTest("without health checks, the same faults stall a watch and fail calls", async () => {
  const cluster = await LogicalCluster.start();
  const { etcd } = cluster.connect({ endpoints: cluster.startingWith(cluster.follower), healthChecks: false });
  const watcher = etcd.watch({ key: "k" });
  await cluster.run(watcher.ready);
  cluster.freeze(cluster.follower);
  const event = track(watcher.next());
  const writes = await cluster.run(Promise.allSettled([0, 1, 2].map(() => etcd.put("k", "v"))));
  assert.equal(writes.filter(({ status }) => status === "rejected").length, 1);
  assert.equal(event.state, "pending");
});

slowTest("without a quorum, serializable reads work, and a write waits unsent until there is a leader", async () => {
  const cluster = await LogicalCluster.start();
  const { sent, interceptors } = spy();
  const { etcd } = cluster.connect({ interceptors });
  await cluster.run(etcd.put("k", "v"));
  await cluster.advance(500);
  cluster.freeze("n1");
  cluster.freeze("n2");
  for (let i = 0; i < 12; i++) {
    assert.equal(await cluster.run(etcd.get("k", { serializable: true })), "v");
    await cluster.advance(500);
  }
  sent.length = 0;
  await assert.rejects(cluster.run(etcd.put("k", "lost")), {
    name: "GrpcError",
    code: StatusCode.UNAVAILABLE,
    reached: false,
    message: /^no endpoint was available within 5000 ms: n1: no response; n2: no response; n3: etcdserver: no leader$/,
  });
  const writing = etcd.put("k", "new", { timeoutMs: 60_000 });
  await cluster.advance(20_000);
  assert.deepEqual(sent, []);
  cluster.heal();
  await cluster.run(writing);
  assert.equal((await cluster.run(etcd.entry("k")))?.version, 2);
});

for (const healthChecks of [true, false])
  slowTest(`a learner is skipped, and used once promoted (health checks: ${healthChecks})`, async () => {
    const cluster = await LogicalCluster.start();
    cluster.learners.add("n1");
    const { sent, interceptors } = spy();
    const { etcd } = cluster.connect({ endpoints: ["n1", "n2"], healthChecks, interceptors });
    const watcher = etcd.watch({ key: "k" });
    await cluster.run(watcher.ready);
    const putOften = async (): Promise<void> => {
      for (let i = 0; i < 8; i++) await Promise.all([etcd.put("k", "v"), cluster.sleep(400)]);
    };
    await cluster.run(putOften());
    assert.equal((await cluster.run(etcd.entry("k")))?.version, 8);
    assert.equal((await watcher.next()).value?.value, "v");
    cluster.learners.add("n2");
    await assert.rejects(cluster.run(etcd.put("k", "v")), { message: "etcdserver: rpc not supported for learner" });
    cluster.learners.clear();
    await cluster.advance(1500);
    sent.length = 0;
    await cluster.run(putOften());
    assert.ok(sent.includes("Put@n1"));
  });

slowTest("a streamed range skips a learner and a frozen member, and ends at its timeout without a quorum", async () => {
  const cluster = await LogicalCluster.start();
  const endpoints = cluster.startingWith(cluster.follower);
  await cluster.run(cluster.connect().etcd.put("k", "v"));
  const count = async ({ etcd }: TestClient): Promise<number> => {
    let keys = 0;
    await cluster.run(etcd.client.kv.rangeStream({ key: "k" }, ({ kvs }) => (keys += kvs.length)));
    return keys;
  };
  cluster.learners.add(cluster.follower);
  assert.equal(await count(cluster.connect({ endpoints, healthChecks: false })), 1);
  cluster.learners.clear();
  // An open connection to a frozen member has no dial timeout to end it. Each client's turn is at another member.
  const clients = endpoints.map(() => cluster.connect({ endpoints }));
  for (const [i, client] of clients.entries()) for (let n = 0; n < 3 + i; n++) await count(client);
  await cluster.advance(3000);
  cluster.freeze(cluster.follower);
  for (const client of clients) assert.equal(await count(client), 1);
  const last = cluster.connect({ endpoints });
  cluster.freeze(cluster.leader);
  const startMs = cluster.clock.nowMs;
  await assert.rejects(count(last), GrpcError);
  assert.equal(Math.round((cluster.clock.nowMs - startMs) / 100), 50);
});

test("a call waits for a connection until its timeout, and names each address and cause", async () => {
  const cluster = await LogicalCluster.start(1);
  for (const endpoints of [["down:1"], ["down:1", "gone:2"]])
    for (const healthChecks of [true, false]) {
      const { etcd } = cluster.connect({ endpoints, healthChecks, timeoutMs: 10_000 });
      const startMs = cluster.clock.nowMs;
      const causes = endpoints.map((each) => `${each}: cannot connect (connection refused)`).join("; ");
      const message = `no endpoint was available within 10000 ms: ${causes}`;
      await assert.rejects(cluster.run(etcd.put("k", "v")), { code: StatusCode.UNAVAILABLE, reached: false, message });
      assert.equal(Math.round(cluster.clock.nowMs - startMs), 10_000);
    }
  const { etcd, network } = cluster.connect({ timeoutMs: 10_000 });
  network.hold(["n1"]);
  await assert.rejects(cluster.run(etcd.get("k")), {
    code: StatusCode.DEADLINE_EXCEEDED,
    message: "no endpoint was available within 10000 ms: n1: no response",
  });
  const writing = etcd.put("k", "v");
  await cluster.advance(5000);
  network.release();
  await cluster.run(writing);
  network.hold(["n1"]);
  await assert.rejects(cluster.run(etcd.get("k", { timeoutMs: 100 })), { message: "deadline exceeded (n1)" });
});

slowTest("probes are sent only on demand, and never by a pinned client, which fails fast", async () => {
  const cluster = await LogicalCluster.start();
  const probes = (): number => cluster.callsOf("MemberList");
  const pinned = cluster.connect({ endpoints: ["n1"], pinned: true });
  await cluster.run(pinned.etcd.watch({ key: "k" }).ready);
  await cluster.run(pinned.etcd.put("k", "v"));
  await cluster.advance(5000);
  assert.equal(probes(), 0);
  const startMs = cluster.clock.nowMs;
  await assert.rejects(cluster.run(cluster.connect({ endpoints: ["down"], pinned: true }).etcd.get("k")), {
    message: "connection failed: connection refused",
  });
  assert.ok(cluster.clock.nowMs - startMs < 10);

  const { etcd, network } = cluster.connect();
  for (let i = 0; i < 50; i++) await cluster.run(Promise.all([etcd.get("k"), cluster.sleep(100)]));
  assert.equal(probes(), 3, "one per member at the start, and none while calls succeed");
  await cluster.advance(5000);
  assert.deepEqual([probes(), network.timers], [3, 0], "none while idle");
  const watcher = etcd.watch({ key: "k" });
  await cluster.advance(10_000);
  assert.ok(probes() <= 3 + 3 + 10, "at most one a second for a watch");
  watcher.close();
  await cluster.advance(6000);
  const total = probes();
  await cluster.advance(10_000);
  assert.equal(probes(), total, "and none after it");
  await cluster.run(etcd.watch({ key: "k" }).ready);
});

slowTest("a connection that the network has dropped silently is replaced", async () => {
  const cluster = await LogicalCluster.start(1);
  const { etcd, network } = cluster.connect();
  const watcher = etcd.watch({ key: "k" });
  await cluster.run(watcher.ready);
  network.forget();
  await cluster.run(cluster.connect().etcd.put("k", "v"));
  const event = track(watcher.next());
  assert.ok((await cluster.until(() => event.state === "resolved", "the event")) < 12_000);
});

slowTest("a stall of the client's own process does not make it leave a healthy member", async () => {
  const cluster = await LogicalCluster.start(1);
  const { sent, interceptors } = spy();
  const { etcd } = cluster.connect({ endpoints: ["n1:1", "n1:2"], interceptors });
  await cluster.run(etcd.watch({ key: "k" }).ready);
  const before = cluster.callsOf("MemberList");
  await cluster.until(() => cluster.callsOf("MemberList") > before, "a probe is in flight");
  cluster.clock.nowMs += 30_000;
  await cluster.advance(3000);
  assert.deepEqual(sent, ["Watch@n1:1"]);
});

test("endpoint sync adds the members' URLs, but only when asked, and no plain ones to a TLS client", async () => {
  const cluster = await LogicalCluster.start();
  const endpointsOf = ({ client }: { client: { endpoints: readonly { endpoint: string }[] } }): string[] =>
    client.endpoints.map(({ endpoint }) => endpoint);
  const fixed = cluster.connect({ endpoints: ["n1"] }).etcd;
  const synced = cluster.connect({ endpoints: ["n1"], syncIntervalMs: 1000 });
  const secureNetwork = synced.network;
  const secure = cluster.connect({ endpoints: ["https://n1"], secureNetwork, syncIntervalMs: 1000 }).etcd;
  await cluster.run(fixed.get("k"));
  await cluster.advance(1500);
  assert.deepEqual([fixed, secure, synced.etcd].map(endpointsOf), [
    ["n1"],
    ["https://n1"],
    ["n1", "http://n2:2379", "http://n3:2379"],
  ]);
  cluster.freeze("n1");
  await cluster.advance(RECOVERY_MS);
  await cluster.run(synced.etcd.put("k", "v"));
  assert.throws(() => cluster.connect({ syncIntervalMs: 0 }), /syncIntervalMs must be positive/);
});

test("close leaves no timer and no connection, whatever is in progress", async () => {
  const cluster = await LogicalCluster.start();
  const { interceptors } = spy();
  const { etcd, network } = cluster.connect({ syncIntervalMs: 1000, interceptors, timeoutMs: 2000 });
  const session = await cluster.run(etcd.session());
  await cluster.run((await cluster.run(cluster.connect().etcd.session())).acquire("taken"));
  await cluster.run(Promise.all([etcd.mirror(""), session.acquire("held"), session.register("web", "a:1")]));
  const ending = [etcd.watch({ key: "k" }).next(), etcd.observe("e").next()].map(track<unknown>);
  const failing = [track<unknown>(session.acquire("taken"))];
  await cluster.advance(100);
  network.hold(cluster.hosts);
  const forever = { timeoutMs: Number.POSITIVE_INFINITY };
  failing.push(track(etcd.put("k", "sent", forever)));
  await cluster.advance(3000);
  failing.push(track(etcd.get("k", forever)), track(etcd.mirror("m", forever)), track(etcd.session(forever)));
  await cluster.run(etcd.close());
  await cluster.advance(0);
  assert.deepEqual([network.timers, network.connected], [0, []]);
  assert.deepEqual(new Set(ending.map(({ state }) => state)), new Set(["resolved"]));
  assert.deepEqual(new Set(failing.map(({ state }) => state)), new Set(["rejected"]));
  await assert.rejects(etcd.get("k"), GrpcError);
  assert.throws(() => etcd.watch({ key: "k" }), /the client is closed/);
  assert.equal(network.timers, 0);
});

test("interceptors wrap each request in order, add metadata, and can refuse but not repeat a write", async () => {
  const cluster = await LogicalCluster.start(1);
  const log: string[] = [];
  let inner: Interceptor = (_, next) => next();
  const outer: Interceptor = async (call, next) => {
    log.push(`before ${call.method}`);
    await next().finally(() => log.push("after"));
  };
  const { etcd } = cluster.connect({ interceptors: [outer, (call, next) => inner(call, next)] });
  const version = async (): Promise<number | undefined> =>
    (await cluster.run(cluster.connect().etcd.entry("k")))?.version;
  await cluster.run(etcd.put("k", "v"));
  assert.deepEqual(log, [`before ${KV.Put.path}`, "after"]);

  const cause = new Error("read-only");
  inner = () => Promise.reject(cause);
  await assert.rejects(cluster.run(etcd.put("k", "v")), { name: "GrpcError", code: StatusCode.ABORTED, cause });
  await assert.rejects(cluster.run(etcd.watch({ key: "k" }).next()), /an interceptor refused the call: read-only/);
  inner = () => {};
  await assert.rejects(cluster.run(etcd.put("k", "v")), /without calling next/);
  inner = ({ metadata }, next) => metadata.set("Bad Name", "x") && next();
  await assert.rejects(cluster.run(etcd.put("k", "v")), /the metadata "Bad Name" is not valid/);
  inner = (_, next) => cluster.sleep(6000).then(next);
  await assert.rejects(cluster.run(etcd.put("k", "v")), { code: StatusCode.DEADLINE_EXCEEDED, reached: false });
  await cluster.advance(2000);
  assert.equal(await version(), 1, "none of these was sent, not even late");

  inner = (_, next) => next().then(next);
  await cluster.run(etcd.put("k", "v"));
  inner = (_, next) => next().then(() => Promise.reject(new GrpcError(StatusCode.UNAVAILABLE, "retry me", false)));
  await cluster.run(etcd.put("k", "v"));
  inner = (_, next) => next().then(() => new Promise(() => {}));
  await cluster.run(etcd.put("k", "v"));
  assert.equal(await version(), 4, "each of these was sent once, and reported as applied");
});

slowTest("an interceptor's metadata reaches the server", async () => {
  const cluster = await LogicalCluster.start();
  const requireLeader: Interceptor = ({ metadata }, next) => metadata.set("hasleader", "true") && next();
  const { etcd } = cluster.connect({ endpoints: ["n1"], interceptors: [requireLeader], pinned: true });
  cluster.isolate("n1");
  await cluster.advance(3000);
  await assert.rejects(cluster.run(etcd.get("k", { serializable: true })), { message: "etcdserver: no leader" });
});
