/** A slow disk on Go etcd, whose device writes are limited by a cgroup. Needs root. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import type { LaunchedCluster } from "../../../../src/harness/cluster/cluster.ts";
import { EMBEDDED_TOXIPROXY } from "../../../../src/harness/faults/network/proxy-program.ts";
import { whyNoThrottle } from "../../../../src/harness/host/cgroup-io.ts";
import { launchCluster } from "../../../../src/harness/runtimes/process/launch.ts";
import { TARGET_KINDS } from "../../../../src/harness/targets/catalogue.ts";
import { findProgram } from "../../../../src/harness/targets/resolve.ts";
import { whyUnavailable } from "../../../support/etcd-server.ts";
import { nightlyTest } from "../../../support/nightly.ts";
import { clientOf, eventually, LONG_TIMEOUT, temporaryDirectory, writeLimitOf } from "../../cluster/support.ts";
import { begin } from "../support.ts";

const options = { timeout: 90_000, skip: whyNoThrottle() ?? whyUnavailable("etcd") ?? false };

async function launch(t: TestContext): Promise<{ cluster: LaunchedCluster; put: () => Promise<unknown> }> {
  const context = { environment: process.env, log: () => undefined, signal: t.signal };
  const target = await findProgram({ kind: "etcd", source: { kind: "binary", binary: "etcd" } }, TARGET_KINDS, context);
  let cluster: LaunchedCluster | null = null;
  const directory = temporaryDirectory(t, () => cluster?.stop());
  const runDir = join(directory, "run-1");
  cluster = await launchCluster({ members: 1, runDir, target, proxy: EMBEDDED_TOXIPROXY, seed: 1, keepData: false });
  const { kv } = clientOf(t, cluster.members[0]?.directClientEndpoint ?? "");
  const put = () => kv.put({ key: Buffer.from("key"), value: Buffer.from("value") }, LONG_TIMEOUT);
  await put();
  return { cluster, put };
}

test("the member's syncs change the limit in its cgroup, and healing ends the regulation", options, async (t) => {
  const { cluster, put } = await launch(t);
  const { effect, heal } = begin({ kind: "disk", is: "slow", member: "all", syncMs: 10 }, cluster);
  await effect;
  const limit = (): number => writeLimitOf(cluster.members[0]?.pid ?? 0);
  assert.equal(limit(), 200);
  await eventually(() => put().then(() => limit() !== 200));
  assert.ok((cluster.disks.delayedWrites?.("n1") ?? 0) > 0);
  await heal();
  assert.equal(cluster.disks.regulation?.("n1"), null);
});

test("a limit that stops every write has had an effect", options, async (t) => {
  const { cluster, put } = await launch(t);
  const { effect, heal } = begin({ kind: "disk", is: "slow", member: "all", syncMs: 3_600_000 }, cluster);
  const { verifyAtEnd } = await effect;
  await eventually(async () => {
    void put().catch(() => undefined);
    return (await verifyAtEnd?.()) === null;
  });
  await heal();
});

for (const syncMs of [33, 100, 500])
  for (const putsPerSecond of [2, 25])
    nightlyTest(
      `${syncMs} ms at ${putsPerSecond} puts per second are met within a third in 10 s`,
      options,
      async (t) => {
        const { cluster, put } = await launch(t);
        const { effect, metrics, heal } = begin({ kind: "disk", is: "slow", member: "all", syncMs }, cluster);
        const { verifyAtEnd } = await effect;
        const puts: Promise<unknown>[] = [];
        for (let i = 0; i < 10 * putsPerSecond; i++) {
          puts.push(put().catch(() => undefined));
          await delay(1000 / putsPerSecond);
        }
        assert.equal(await verifyAtEnd?.(), null);
        const addedMs = (metrics.get("a sync took") ?? 0) / 1e6 - (cluster.disks.regulation?.("n1")?.usualSyncMs ?? 0);
        await heal();
        await Promise.all(puts);
        t.diagnostic(`the mean delay was ${addedMs.toFixed(0)} ms`);
        assert.ok(Math.abs(addedMs - syncMs) <= syncMs / 3, `the mean delay was ${addedMs} ms`);
      },
    );
