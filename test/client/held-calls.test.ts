/** What a client announces of the calls that it holds back, against real members in logical time. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { parseNotice } from "../../src/client/held-calls.ts";
import { Route } from "../../src/client/route.ts";
import { LogicalCluster } from "./logical-cluster.ts";
import { track } from "./logical-network.ts";

/** A client that has been idle since all members froze. `take` returns its notices since the last call. */
async function frozenOut(t: TestContext) {
  const { mock } = t.mock.method(Route.prototype, "announceHeldCalls");
  const take = () => {
    const notices = mock.calls.map(({ arguments: [text] }) => parseNotice(text));
    mock.resetCalls();
    return notices;
  };
  const cluster = await LogicalCluster.start();
  const { etcd } = cluster.connect();
  await cluster.run(etcd.put("k", "v"));
  await cluster.advance(3000);
  for (const host of cluster.hosts) cluster.freeze(host);
  return { cluster, etcd, take };
}

test("a held call is announced until it fails, and no longer, although its probes still hang", async (t) => {
  const { cluster, etcd, take } = await frozenOut(t);
  const put = track(etcd.put("k", "v", { timeoutMs: 900 }));
  await cluster.advance(5000);
  assert.equal(put.state, "rejected");
  assert.deepEqual(
    take(),
    [250, 500, 750, 1000].map((waitedMs) => ({ waitedMs, hasFailed: waitedMs > 900 })),
  );
  track(etcd.put("k", "v", { timeoutMs: 1 }));
  await cluster.advance(1000);
  assert.deepEqual(
    take().map(({ hasFailed }) => hasFailed),
    [true],
  );
});

test("a watch that waits is not announced, and a call that is sent in the end has not failed", async (t) => {
  const { cluster, etcd, take } = await frozenOut(t);
  etcd.watch({ key: "k" });
  await cluster.advance(2000);
  assert.deepEqual(take(), []);
  const put = etcd.put("k", "v", { timeoutMs: 30_000 });
  await cluster.advance(1000);
  cluster.heal();
  await cluster.run(put);
  await cluster.advance(1000);
  assert.deepEqual(new Set(take().map(({ hasFailed }) => hasFailed)), new Set([false]));
  await cluster.advance(3000);
  await cluster.run(etcd.put("k", "v"));
  await cluster.advance(1000);
  assert.deepEqual(take(), [], "a probe that is answered at once holds nothing back");
});

test("a malformed notice is none", () => {
  for (const text of ["", "-1", "1e9", "5;lost", "9".repeat(11)]) assert.equal(parseNotice(text), null);
});
