/** Which members `move-leader` can transfer the leadership to. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { begin, fakeCluster, killable } from "../support.ts";

test("no transfer is spent on a member that another fault has taken down", async (t) => {
  const cluster = killable(await fakeCluster(t));
  for (const follower of ["n1", "n3"]) await cluster.kill(follower);
  const fault = begin({ kind: "move-leader", everyMs: 1 }, cluster);
  await assert.rejects(
    async () => (await fault.effect).sustain?.(AbortSignal.abort()),
    /no other member can take over/,
  );
  await fault.heal();
});
