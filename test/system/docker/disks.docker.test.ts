/** Slow disks, dropped unsynced writes and full disks in containers, launched as a run launches them. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { LaunchedCluster } from "../../../src/harness/cluster/cluster.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { findContainers } from "../../../src/harness/run/launch/containers.ts";
import { clientOf, temporaryDirectory } from "../../harness/cluster/support.ts";
import { begin } from "../../harness/faults/support.ts";
import { clustersOf, engineFor, eventually, labelled, timeout } from "./support.ts";

test("etcd-ts in a container supports slow, lossy and full disks, and leaves no volume", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  let cluster: LaunchedCluster | undefined;
  const runDir = temporaryDirectory(t, () => cluster?.stop());
  const runtime = await findContainers({
    runtime: "docker",
    proxy: "embedded",
    members: 1,
    logLevel: "info",
    registry: BUILT_IN,
    target: { kind: "ts" },
    keep: false,
    environment: process.env,
    log: (text: string) => t.diagnostic(text),
    signal: t.signal,
    resources: { cpus: null, memoryMegabytes: null, dataMegabytes: null },
    disks: { injectable: true, megabytes: 24 },
  });
  cluster = (await runtime.launch(runDir, 1)).cluster;
  const [id = ""] = await clustersOf(engine, process.pid);
  const kv = () => clientOf(t, cluster?.members[0]?.directClientEndpoint ?? "").kv;
  const key = Buffer.from("kept");

  const slow = begin({ kind: "disk", is: "slow", member: "all", syncMs: 60 }, cluster);
  const lossy = begin({ kind: "disk", is: "lossy", member: "all" }, cluster);
  const [slowed, dropping] = await Promise.all([slow.effect, lossy.effect]);
  await kv().put({ key, value: key }, { timeoutMs: timeout });
  assert.equal(await slowed.verifyAtEnd?.(), null);
  assert.equal(await cluster.disks.hasDelayedSync?.("n1"), true);
  await slow.heal();
  await dropping.sustain?.(AbortSignal.abort());
  assert.equal(await dropping.verifyAtEnd?.(), null);

  assert.ok((await cluster.disks.fill("n1")) > 0);
  assert.equal(await cluster.disks.freeBytes("n1"), 0);
  await cluster.disks.unfill("n1");

  await lossy.heal();
  await eventually(async () => (await cluster?.servesLinearizable("n1", 1000)) === true);
  assert.equal((await kv().range({ key }, { timeoutMs: timeout })).kvs.length, 1);
  await cluster.stop();
  assert.deepEqual(await labelled(engine, id), []);
});
