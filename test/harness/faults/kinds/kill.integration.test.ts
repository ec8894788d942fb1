/** Tests the fault `kill` on fake members. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { begin, fakeCluster, killable } from "../support.ts";

test("the leader, a follower or all members are killed, stay down, and restart on healing", async (t) => {
  const cluster = killable(await fakeCluster(t));
  const up = () => cluster.members.filter(({ pid }) => pid !== null).map(({ name }) => name);
  for (const [member, left] of [
    ["leader", ["n1", "n3"]],
    ["all", []],
  ] as const) {
    const fault = begin({ kind: "kill", member }, cluster);
    const effect = await fault.effect;
    assert.deepEqual(up(), left);
    assert.deepEqual([await effect.prove(), await effect.verifyAtEnd?.()], [null, null]);
    await fault.heal();
    assert.deepEqual(up(), ["n1", "n2", "n3"]);
  }
  const fault = begin({ kind: "kill", member: "follower" }, cluster);
  const [killed] = (await fault.effect).members;
  assert.ok(killed === "n1" || killed === "n3", killed);
});

test("a kill is unproven if the member was restarted during the fault", async (t) => {
  const cluster = killable(await fakeCluster(t));
  const effect = await begin({ kind: "kill", member: "leader" }, cluster).effect;
  await cluster.restart("n2");
  assert.deepEqual(
    [await effect.prove(), await effect.verifyAtEnd?.()],
    ["n2 is still running", "n2 is still running"],
  );
});
