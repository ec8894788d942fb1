/** The sync probe counts this machine's flushes, so it must not report a member whose volume is elsewhere. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { syncsOf } from "../../../../src/harness/bench/compare/syncs.ts";
import type { Cluster } from "../../../../src/harness/cluster/cluster.ts";
import { loadPlanFile } from "../../../../src/harness/run/plan-file.ts";
import { isVolumeOnDeviceOf } from "../../../../src/harness/runtimes/docker/storage.ts";

test("containers on another machine are not probed", async () => {
  const { plan } = await loadPlanFile("steady", { runtime: "docker" });
  const cluster = { members: [{ name: "n1" }], launched: { memberPids: [] } } as unknown as Cluster;
  assert.equal(await syncsOf(cluster, "/never/opened", plan), null);
});

test("only the device of the data volume counts", { skip: process.platform !== "linux" && "needs Linux" }, () => {
  const mounts = readFileSync("/proc/self/mountinfo", "utf8").split("\n");
  const proc = mounts.findLast((line) => line.split(" ")[4] === "/proc") as string;
  const asVolume = proc.replace(" /proc ", " /data ");
  assert.equal(isVolumeOnDeviceOf("/proc", asVolume), true);
  assert.equal(isVolumeOnDeviceOf(".", asVolume), false);
  assert.equal(isVolumeOnDeviceOf("/proc", proc), false);
});
