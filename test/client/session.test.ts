/** Sessions with their locks, elections and service records, against real members in logical time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { OwnershipLost } from "../../src/client/app/errors.ts";
import type { Etcd } from "../../src/client/app/etcd.ts";
import type { Lock } from "../../src/client/app/lock.ts";
import type { Session } from "../../src/client/app/session.ts";
import type { ClientOptions } from "../../src/client/client.ts";
import { StatusCode } from "../../src/grpc/status.ts";
import { slowTest } from "../support/effort.ts";
import { LogicalCluster, type TestClient } from "./logical-cluster.ts";
import { track } from "./logical-network.ts";

async function open(
  cluster: LogicalCluster,
  ttl = 60,
  options: Partial<ClientOptions> = {},
): Promise<TestClient & { readonly session: Session }> {
  const client = cluster.connect(options);
  return { ...client, session: await cluster.run(client.etcd.session({ ttl })) };
}

async function keys(cluster: LogicalCluster, etcd: Etcd, prefix: string): Promise<string[]> {
  return (await cluster.run(etcd.list(prefix))).map(({ key }) => key);
}

const aborted = (signal: AbortSignal): Promise<unknown> =>
  new Promise((resolve) => signal.addEventListener("abort", resolve));

slowTest("a lock excludes other sessions and the session's own callers, with a growing fencing token", async () => {
  const cluster = await LogicalCluster.start(1);
  const [a, b] = [await open(cluster), await open(cluster)];
  const fences: number[] = [];
  let holders = 0;
  const work = async ({ fence, key }: Lock): Promise<string> => {
    assert.equal(++holders, 1);
    fences.push(fence);
    await cluster.sleep(20);
    holders--;
    return key;
  };
  const results = await cluster.run(Promise.all([a, a, b, a, b].map(({ session }) => session.lock("job", work))));
  assert.equal(results[0], `job/${a.session.lease.toString(16)}`);
  assert.deepEqual(
    fences,
    [...new Set(fences)].sort((x, y) => x - y),
  );
  await assert.rejects(cluster.run(a.session.lock("job", () => Promise.reject(new RangeError("no")))), RangeError);
  assert.deepEqual(await keys(cluster, a.etcd, "job/"), []);

  const held = await cluster.run(a.session.tryAcquire("job"));
  assert.deepEqual(await cluster.run(Promise.all([a.session.tryAcquire("job"), b.session.tryAcquire("job")])), [
    null,
    null,
  ]);
  assert.deepEqual(await keys(cluster, a.etcd, "job/"), [held?.key]);
  await cluster.run(Promise.all([held?.release(), held?.release()]));
  assert.ok(held?.signal.reason instanceof OwnershipLost);
});

slowTest(
  "a wait that is aborted at any moment runs no work, leaves the queue, and does not block later callers",
  async () => {
    const cluster = await LogicalCluster.start(1);
    const [a, b] = [await open(cluster), await open(cluster)];
    const reason = new Error("stop");
    const outcomes = new Set<string>();
    for (let ms = 0; ms < 24; ms++) {
      const held = await cluster.run(a.session.acquire("job"));
      const controller = new AbortController();
      const { signal } = controller;
      const work = (): void => assert.equal(signal.aborted, false);
      const waits = [0, 1].map(() => track(b.session.lock("job", work, { signal })));
      const patient = b.session.lock("job", () => {});
      cluster.clock.after(6, () => void held.release());
      await cluster.advance(ms);
      controller.abort(reason);
      await cluster.run(patient);
      for (const { state, error } of waits) assert.ok(state === "resolved" || error === reason, `${ms} ms: ${error}`);
      outcomes.add(waits[0]?.state ?? "");
      await cluster.run(held.release());
      assert.deepEqual(await keys(cluster, a.etcd, "job/"), [], `${ms} ms`);
    }
    assert.equal(outcomes.size, 2, "the aborts came both before and after the acquisition");
    const held = await cluster.run(a.session.acquire("job", { timeoutMs: 100 }));
    await assert.rejects(cluster.run(b.session.acquire("job", { timeoutMs: 500 })), {
      code: StatusCode.DEADLINE_EXCEEDED,
    });
    assert.deepEqual([await keys(cluster, a.etcd, "job/"), held.signal.aborted], [[held.key], false]);
  },
);

slowTest("a holder that is cut off is told a tenth of the TTL before the lease can expire", async () => {
  for (const fault of ["client", "leader", "follower"] as const) {
    const cluster = await LogicalCluster.start();
    const host = cluster[fault === "follower" ? "follower" : "leader"];
    const holder = await open(cluster, 3, { endpoints: [host] });
    const next = await open(cluster, 60, { endpoints: cluster.hosts.filter((each) => each !== host) });
    let toldMs = Number.NaN;
    const working = track(
      holder.session.lock("job", ({ signal }) => aborted(signal).then(() => (toldMs = cluster.clock.nowMs))),
    );
    await cluster.advance(1010);
    const waiting = next.session.acquire("job");
    const behind = track(holder.session.acquire("job"));
    await cluster.advance(10);
    if (fault === "client") holder.network.hold([host]);
    else cluster.isolate(host);
    await cluster.run(waiting);
    assert.ok(cluster.clock.nowMs - toldMs >= 300, `${fault}: told ${cluster.clock.nowMs - toldMs} ms before`);
    await cluster.advance(1000);
    assert.equal(holder.session.signal.reason.kind, "late");
    assert.deepEqual([working.error, behind.error], [holder.session.signal.reason, holder.session.signal.reason]);
    await assert.rejects(holder.session.acquire("other"), { name: "LeaseLost" });
  }
});

slowTest(
  "the first TTL counts from when the grant was sent, and a stalled process does not report success",
  async () => {
    const cluster = await LogicalCluster.start(1);
    const { etcd, network } = cluster.connect();
    await cluster.run(etcd.get("k"));
    network.hold(["n1"], ["responses"]);
    const sentMs = cluster.clock.nowMs;
    const opening = etcd.session({ ttl: 3 });
    await cluster.advance(2000);
    network.release();
    network.hold(["n1"], ["requests"]);
    await cluster.run(aborted((await cluster.run(opening)).signal));
    assert.equal(cluster.clock.nowMs - sentMs, 2700);

    const { session } = await open(cluster, 3);
    const stall = (): void => {
      cluster.clock.nowMs += 2800;
    };
    await assert.rejects(cluster.run(session.lock("job", stall)), { name: "LeaseLost", kind: "late" });
  },
);

slowTest(
  "a holder learns at once that its key was deleted, and its guarded transactions no longer commit",
  async () => {
    const cluster = await LogicalCluster.start(1);
    const [{ session }, { etcd }] = [await open(cluster), await open(cluster)];
    const lock = await cluster.run(session.acquire("job"));
    const write = (value: string, guard: Lock): Promise<void> =>
      cluster.run(
        etcd.namespace("data/").transact((tx) => {
          tx.guard(guard);
          tx.put("k", value);
        }),
      );
    await write("held", lock);
    await cluster.advance(25_000);
    await cluster.run(etcd.delete(lock.key));
    assert.ok((await cluster.until(() => lock.signal.aborted, "the holder is told")) < 10);
    const again = await cluster.run(session.acquire("job"));
    assert.equal(again.key, lock.key);
    await cluster.run(lock.release());
    await assert.rejects(write("stale", lock), OwnershipLost);
    assert.equal(await cluster.run(etcd.get("data/k")), "held");
    await write("again", again);

    await cluster.run(etcd.client.lease.revoke(session.lease));
    await assert.rejects(cluster.run(session.acquire("other")), { name: "LeaseLost", kind: "gone" });
    assert.ok(again.signal.aborted);
  },
);

slowTest("a request that arrives after the lock was released does not leave it held", async () => {
  const cluster = await LogicalCluster.start();
  const { session, etcd, network } = await open(cluster);
  await cluster.run(session.lock("job", () => {}));
  // The call's first request goes to one of the members, and is delivered only at `release`.
  network.hold(cluster.hosts, ["requests"]);
  const locking = session.lock("job", () => {});
  await cluster.advance(10);
  network.strand();
  network.release();
  await cluster.run(locking);
  const other = await open(cluster);
  const events = other.etcd.watch({ prefix: "job/" });
  await cluster.run(events.ready);
  await cluster.advance(30_000);
  network.deliverStranded();
  assert.equal((await cluster.run(events.next())).value?.type, "put", "the delayed request has created the key");
  const next = track(other.session.acquire("job"));
  assert.ok((await cluster.until(() => next.state === "resolved", "the lock is free")) < 100);
  assert.equal((await keys(cluster, etcd, "job/")).length, 1);
  assert.equal(session.signal.aborted, false);
});

slowTest("a release during an outage returns after a second, and takes effect when the outage ends", async () => {
  const cluster = await LogicalCluster.start(1);
  const [a, b] = [await open(cluster), await open(cluster)];
  const first = await cluster.run(a.session.acquire("job"));
  a.network.hold(["n1"]);
  a.network.reset();
  const releasing = track(first.release());
  assert.equal(await cluster.until(() => releasing.state === "resolved", "the release returns"), 1000);
  const [own, other, unrelated] = [a.session.acquire("job"), b.session.acquire("job"), a.session.acquire("free")];
  await cluster.advance(12_000);
  a.network.release();
  const second = await cluster.run(other);
  await cluster.run(Promise.all([second.release(), unrelated]));
  assert.ok(first.fence < second.fence && second.fence < (await cluster.run(own)).fence);
});

slowTest("candidates lead in order; observers see each leader, or only the latest if they are slow", async () => {
  const cluster = await LogicalCluster.start(1);
  const [a, b] = [await open(cluster), await open(cluster)];
  const { etcd } = cluster.connect();
  const [quick, slow] = [etcd.observe("e"), etcd.observe("e")];
  const next = async (): Promise<unknown> => (await cluster.run(quick.next())).value?.value ?? null;
  assert.deepEqual([await next(), await cluster.run(etcd.leader("e"))], [null, null]);
  const first = await cluster.run(a.session.campaign("e", "a1"));
  assert.equal(await next(), "a1");
  const campaign = b.session.campaign("e", "b1");
  await cluster.run(first.proclaim("a2"));
  assert.equal(await next(), "a2");
  assert.deepEqual(await cluster.run(etcd.leader("e")), { key: first.key, value: "a2", fence: first.fence });
  await cluster.run(first.resign());
  const second = await cluster.run(campaign);
  assert.deepEqual([await next(), (await slow.next()).value?.value], ["b1", "b1"]);
  await assert.rejects(first.proclaim("a3"), OwnershipLost);
  await cluster.run(second.proclaim("b2"));
  assert.equal(await next(), "b2");
  await cluster.run(b.etcd.close());
  assert.deepEqual([await next(), second.signal.reason.kind], [null, "closed"]);
  await assert.rejects(
    cluster.run(
      cluster
        .connect({ endpoints: ["down"] })
        .etcd.observe("e")
        .next(),
    ),
    /refused/,
  );
});

test("discovery follows registrations, skips foreign keys, and lets a restarted instance take over", async () => {
  const cluster = await LogicalCluster.start(1);
  const [old, restarted, brief] = [await open(cluster), await open(cluster), await open(cluster, 2)];
  const { etcd } = cluster.connect();
  await cluster.run(Promise.all([etcd.put("web/junk", "null"), etcd.put("web/text", "{"), etcd.put("website", "x")]));
  const first = await cluster.run(old.session.register("web", "a:80", { metadata: { zone: 1 } }));
  await assert.rejects(old.session.register("web", "a:80"), /has already registered web\/a:80/);
  assert.equal(await cluster.run(etcd.get("web/a:80")), '{"Op":0,"Addr":"a:80","Metadata":{"zone":1}}');
  const web = await cluster.run(etcd.discover("web"));
  assert.deepEqual([...web], [["web/a:80", { address: "a:80", metadata: { zone: 1 } }]]);

  const second = await cluster.run(restarted.session.register("web", "a:80"));
  await cluster.run(brief.session.register("web", "b:80"));
  await cluster.until(() => first.signal.aborted, "the old instance is told");
  await cluster.run(first.release().then(() => old.session.close()));
  assert.deepEqual([web.addresses, second.signal.aborted], [["a:80", "b:80"], false]);
  brief.network.hold(["n1"]);
  await cluster.until(() => web.size === 1, "the lease of the silent instance expires");
  await cluster.run(second.release());
  assert.deepEqual(web.addresses, []);
});
