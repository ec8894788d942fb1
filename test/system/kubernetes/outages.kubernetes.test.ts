/** Members with --statefulset while Kubernetes or the other pods are down. The test stands in for Kubernetes. */
import assert from "node:assert/strict";
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ORDINALS, Pods } from "../../etcd/server/pods.ts";
import { freePorts } from "../../support/etcd-server.ts";

test("the members follow the pods through scaling, restarts and lost volumes", async (t) => {
  const pods = new Pods(t, await freePorts(t, 10));
  const start = (...ordinals: number[]) => Promise.all(ordinals.map((ordinal) => pods.start(ordinal)));
  await start(0, 1, 2);
  const three = await pods.settle(3);

  pods.replicas = 5;
  await start(3, 4);
  const five = await pods.settle(5);
  assert.deepEqual(five.slice(0, 3), three);

  // Pod 4 stops while Kubernetes is unreachable, so the leader has to remove it. Pod 3 leaves.
  pods.replicas = null;
  await pods.stop(4);
  pods.replicas = 3;
  await pods.stop(3);
  assert.deepEqual(await pods.settle(3), three);
  const isSetAside = (ordinal: number): boolean => existsSync(join(pods.volume(ordinal), "member.removed"));
  assert.deepEqual([3, 4].map(isSetAside), [true, false]);

  pods.replicas = 5;
  await start(3, 4);
  const again = await pods.settle(5);
  assert.equal(new Set([...five, ...again]).size, 7, "the old volumes come back as new members");
  await pods.until(() => ![3, 4].some(isSetAside), "the old data is deleted");

  // Scaling to 0 removes no member. Pod 0 then loses its volume, and starts before the others.
  pods.replicas = 0;
  await pods.stop(...ORDINALS);
  rmSync(pods.volume(0), { recursive: true });
  pods.replicas = 5;
  pods.log.length = 0;
  const waiting = start(0);
  await pods.until(() => pods.log.join().includes("no response from the pods with ordinals 1,2,3,4"), "pod 0 waits");
  await Promise.all([waiting, start(1, 2, 3, 4)]);
  const replaced = await pods.settle(5);
  assert.deepEqual(replaced.slice(1), again.slice(1));
  assert.notEqual(replaced[0], again[0]);
});
