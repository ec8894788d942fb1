/** The sync probe sends only what the store offers, and must not report a member whose volume is elsewhere. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { compare } from "../../../../src/client/txn.ts";
import { writerOf } from "../../../../src/harness/bench/compare/syncs.ts";
import type { Cluster } from "../../../../src/harness/cluster/cluster.ts";
import type { StoreTraits } from "../../../../src/harness/model/store-traits.ts";
import { hasDataOnDiskOf } from "../../../../src/harness/run/launch/data-disk.ts";
import { loadPlanFile } from "../../../../src/harness/run/plan-file.ts";
import { isVolumeOnDeviceOf } from "../../../../src/harness/runtimes/docker/storage.ts";
import type { TxnRequest } from "../../../../src/proto/gen/etcdserverpb.ts";

test("containers on another machine are not probed through this host's disk", async () => {
  const { plan } = await loadPlanFile("steady", { runtime: "docker" });
  const cluster = { members: [{ name: "n1" }], launched: { memberPids: [] } } as unknown as Cluster;
  assert.equal(hasDataOnDiskOf("/never/opened", cluster, plan), false);
});

test("only the device of the data volume counts", { skip: process.platform !== "linux" && "needs Linux" }, () => {
  const mounts = readFileSync("/proc/self/mountinfo", "utf8").split("\n");
  const proc = mounts.findLast((line) => line.split(" ")[4] === "/proc") as string;
  const asVolume = proc.replace(" /proc ", " /data ");
  assert.equal(isVolumeOnDeviceOf("/proc", asVolume), true);
  assert.equal(isVolumeOnDeviceOf(".", asVolume), false);
  assert.equal(isVolumeOnDeviceOf("/proc", proc), false);
});

test("a store without Put is probed with updates, and one that writes nothing is no sample", async () => {
  const { plan } = await loadPlanFile("steady", {});
  const sentTo = async (traits: StoreTraits, succeeded = true): Promise<readonly unknown[]> => {
    const sent: unknown[] = [];
    const kv = {
      put: async () => sent.push("put"),
      txn: async (request: TxnRequest) => ({ succeeded, header: { revision: 6 + sent.push(...request.compare) } }),
    };
    const target = { ...plan.target, traits };
    const write = writerOf(kv as never, { keys: { ...plan.keys, prefix: "/registry/a/" }, target });
    await write();
    await write();
    return sent;
  };
  const key = new TextEncoder().encode("/!sync-probe");
  const updates = [compare(key, { modRevision: 0 }), compare(key, { modRevision: 7 })];
  assert.deepEqual(await sentTo({ profile: "etcd", deviations: [], lacks: ["txn.nested"] }), ["put", "put"]);
  assert.deepEqual(await sentTo({ profile: "etcd", deviations: [], lacks: ["put.overwrite"] }), updates);
  assert.deepEqual(await sentTo({ profile: "kubernetes", deviations: [] }), updates);
  await assert.rejects(sentTo({ profile: "kubernetes", deviations: [] }, false), /comparison failed/);
});
