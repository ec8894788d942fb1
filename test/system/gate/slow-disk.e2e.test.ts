/** The delay of a slow disk on Go etcd, which other tests' writes to the same disk would change. */
import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { launch, options } from "../../harness/faults/kinds/slow-disk.ts";
import { begin } from "../../harness/faults/support.ts";
import { nightlyTest } from "../../support/nightly.ts";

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
