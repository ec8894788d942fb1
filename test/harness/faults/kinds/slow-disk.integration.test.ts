/** A slow disk on Go etcd, whose device writes are limited by a cgroup. Needs root. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually, writeLimitOf } from "../../cluster/support.ts";
import { begin } from "../support.ts";
import { launch, options } from "./slow-disk.ts";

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

test("every process of the member gets the limit, also if it was down at the injection", options, async (t) => {
  const { cluster } = await launch(t);
  await cluster.kill("n1");
  const { effect, heal } = begin({ kind: "disk", is: "slow", member: "all", syncMs: 10 }, cluster);
  await effect;
  for (let starts = 0; starts < 2; starts++) {
    const before = cluster.disks.delayedWrites?.("n1") as number;
    await cluster.restart("n1");
    await eventually(() => cluster.servesLinearizable("n1", 1000));
    assert.ok(writeLimitOf(cluster.members[0]?.pid ?? 0) > 0);
    assert.ok((cluster.disks.delayedWrites?.("n1") as number) > before);
  }
  await heal();
});
