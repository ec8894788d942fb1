/** Tests full, slow and lossy disks on a real member, which must keep every acknowledged write. */

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import type { LaunchedCluster } from "../../../../src/harness/cluster/cluster.ts";
import { whyNoMounts } from "../../../../src/harness/cluster/disks/mounts.ts";
import { whyNotDelayed } from "../../../../src/harness/faults/members/slow-syncs.ts";
import { EMBEDDED_TOXIPROXY } from "../../../../src/harness/faults/network/proxy-program.ts";
import { launchCluster } from "../../../../src/harness/runtimes/process/launch.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { ETCD_TS_WITH_DISK_HOOKS } from "../../cluster/programs.ts";
import { clientOf, eventually, LONG_TIMEOUT } from "../../cluster/support.ts";
import { begin } from "../support.ts";

const NO_FSYNC = whyNotDelayed({ member: "n1", syncs: { count: 0 } }, 60);
const timeout = 90_000;
const folder = temporaryFolder();
const whyNotFull = whyNoMounts();
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
let cluster: LaunchedCluster;

before(async () => {
  const options = {
    members: 1,
    target: ETCD_TS_WITH_DISK_HOOKS,
    proxy: EMBEDDED_TOXIPROXY,
    seed: 1,
    keepData: false,
  } as const;
  const disks = { injectable: true, ...(whyNotFull === null ? { megabytes: 24 } : {}) };
  cluster = await launchCluster({ ...options, runDir: join(folder, "run-1"), disks });
});
after(async () => {
  await cluster?.stop();
  assert.ok(
    existsSync(join(folder, "run-1", "data", "n1", "member", "wal")),
    "the data is kept after the disks are unmounted",
  );
});

async function serves(): Promise<void> {
  await eventually(() => cluster.servesLinearizable("n1", 1000));
}

test("a member exits on a full disk without counting as crashed, and restarts once space is freed", {
  timeout,
  skip: whyNotFull ?? false,
}, async (t) => {
  const crashes: string[] = [];
  const explanations: string[] = [];
  cluster.onExit(({ explanation = "" }) => explanations.push(explanation));
  cluster.onExit(({ crashed, member }) => (crashed ? crashes.push(member) : 0));
  const { kv } = clientOf(t, cluster.members[0]?.directClientEndpoint ?? "");
  await kv.put({ key: bytes("full"), value: bytes("before") }, LONG_TIMEOUT);
  const { effect, metrics, heal } = begin({ kind: "disk", is: "full", member: "leader" }, cluster);
  const { sustain, verifyAtEnd } = await effect;
  const over = new AbortController();
  const sustained = sustain?.(over.signal);
  // Write until the WAL needs a new segment and the member exits.
  while (cluster.members[0]?.pid !== null) {
    await kv.put({ key: bytes("filler"), value: new Uint8Array(100_000) }).catch(() => undefined);
    await delay(1);
  }
  await eventually(() => metrics.has("ended by itself after"));
  assert.equal(await verifyAtEnd?.(), null);
  over.abort();
  await sustained;
  await heal();
  await serves();
  const again = clientOf(t, cluster.members[0]?.directClientEndpoint ?? "");
  const { kvs } = await again.kv.range({ key: bytes("full") }, LONG_TIMEOUT);
  assert.equal(new TextDecoder().decode(kvs[0]?.value), "before");
  assert.deepEqual(crashes, []);
  assert.match(explanations[0], /no space left/i);
});

test("a slow disk is verified by the member's fsync metrics", { timeout }, async (t) => {
  await serves();
  const { kv } = clientOf(t, cluster.members[0]?.directClientEndpoint ?? "");
  const { effect, metrics, heal } = begin({ kind: "disk", is: "slow", member: "all", syncMs: 60 }, cluster);
  const { verifyAtEnd } = await effect;
  assert.equal(await verifyAtEnd?.(), NO_FSYNC);
  await kv.put({ key: bytes("slow"), value: bytes("x") }, LONG_TIMEOUT);
  assert.equal(await verifyAtEnd?.(), null);
  assert.ok((metrics.get("a sync took") ?? 0) >= 60e6);
  await heal();
});

test("a slow disk that stops every write has had an effect, although no fsync has ended", { timeout }, async (t) => {
  await serves();
  const { kv } = clientOf(t, cluster.members[0]?.directClientEndpoint ?? "");
  const { effect, metrics, heal } = begin({ kind: "disk", is: "slow", member: "all", syncMs: 3_600_000 }, cluster);
  const { verifyAtEnd } = await effect;
  assert.equal(await verifyAtEnd?.(), NO_FSYNC, "the previous fault's delays do not count");
  void kv.put({ key: bytes("stopped"), value: bytes("x") }, LONG_TIMEOUT).catch(() => undefined);
  await eventually(async () => (await verifyAtEnd?.()) === null);
  assert.equal(metrics.has("a sync took"), false);
  await heal();
  // Healing does not shorten a delay that has begun.
  await cluster.kill("n1");
  await cluster.restart("n1");
});

test("a lossy disk loses no acknowledged write", { timeout }, async (t) => {
  await serves();
  const { kv } = clientOf(t, cluster.members[0]?.directClientEndpoint ?? "");
  const { effect, metrics, heal } = begin({ kind: "disk", is: "lossy", member: "all" }, cluster);
  const { sustain, verifyAtEnd } = await effect;
  assert.equal(await verifyAtEnd?.(), "n1 wrote nothing that could be dropped");
  await kv.put({ key: bytes("kept"), value: bytes("x") }, LONG_TIMEOUT);
  await sustain?.(AbortSignal.abort());
  assert.equal(cluster.members[0]?.pid, null);
  assert.equal(await verifyAtEnd?.(), null);
  assert.ok(metrics.has("lost"));
  await heal();
  await serves();
  const again = clientOf(t, cluster.members[0]?.directClientEndpoint ?? "");
  assert.equal((await again.kv.range({ key: bytes("kept") }, LONG_TIMEOUT)).kvs.length, 1);
});
