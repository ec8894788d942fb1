/** A test's thresholds on its calls fail when writes are down, and pass when the test has only stopped calling. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Etcd } from "../../src/client/node.ts";
import { readVerdict } from "../../src/harness/stored/run-files.ts";
import { launchCluster } from "../../src/index.ts";
import { nightlyCases } from "../support/nightly.ts";
import { temporaryFolder } from "../support/resources.ts";

/** For this long after a response, the client sends a write without a probe. */
const TRUST_MS = 2000;

async function launch(t: TestContext, thresholds: string[]) {
  const cluster = await launchCluster({ out: temporaryFolder(), seed: 1, thresholds });
  t.after(() => cluster.stop().catch(() => undefined));
  return cluster;
}

for (const healthChecks of [true, ...nightlyCases([false])])
  test(`puts that all fail among serializable reads meet no tight limit (health checks: ${healthChecks})`, async (t) => {
    const limits = ["client.down.call-errors < 1%", "client.run.call-outage < 3s", "client.run.call-outage < 2m"];
    const cluster = await launch(t, limits);
    {
      await using etcd = new Etcd({ endpoints: cluster.clients[0].endpoints, timeoutMs: 30_000, healthChecks });
      await etcd.put("key", "value");
      const fault = await cluster.inject({ name: "down", partition: { isolate: "majority" } });
      await sleep(TRUST_MS);
      for (let i = 0; i < 4; i++) {
        await etcd.get("key", { serializable: true });
        await assert.rejects(etcd.put("key", "value", { timeoutMs: 1000 }));
      }
      await fault.heal();
    }
    await assert.rejects(cluster.stop(), { kind: healthChecks ? "inconclusive" : "gate" });
    const unmet = healthChecks ? "inconclusive" : "missed";
    assert.deepEqual(
      readVerdict(cluster.folder).thresholds.map(({ verdict }) => verdict),
      [unmet, unmet, "met"],
    );
  });

test("the end of a test's preparation is no silence, although the leader is killed just then", async (t) => {
  const cluster = await launch(t, ["client.run.call-outage < 30s"]);
  {
    await using etcd = new Etcd({ endpoints: cluster.clients[0].endpoints, timeoutMs: 30_000 });
    for (let i = 0; i < 160; i++) await etcd.put(`k${i}`, "v").then(() => sleep(20));
    const fault = await cluster.inject({ kill: { member: "leader" } });
    await cluster.leader();
    await sleep(1000);
    await etcd.get("k0");
    await fault.heal();
    await etcd.get("k0");
  }
  await cluster.stop();
  const { verdict, samples } = await cluster.report();
  assert.equal(verdict.thresholds[0].verdict, "met");
  assert.ok(samples.applications[0].intervals.every(({ instances: [{ silence }] }) => silence === undefined));
});
