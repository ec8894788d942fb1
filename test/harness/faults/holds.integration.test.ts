/** Tests overlapping faults: healing one must not heal the other. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { hold, isHeld } from "../../../src/harness/faults/holds.ts";
import { eventually } from "../cluster/support.ts";
import { begin, fakeCluster, killable } from "./support.ts";

const timeout = 30_000;

test("a member that two faults hold down starts when the second has healed", async (t) => {
  const cluster = killable(await fakeCluster(t));
  const up = () => cluster.members.filter(({ pid }) => pid !== null).map(({ name }) => name);
  const all = begin({ kind: "kill", member: "all" }, cluster);
  await all.effect;
  const leader = begin({ kind: "stop", member: "leader" }, cluster);
  const { verifyAtEnd } = await leader.effect;
  await all.heal();
  assert.deepEqual([up(), await verifyAtEnd?.()], [["n1", "n3"], null]);
  await leader.heal();
  assert.deepEqual(up(), ["n1", "n2", "n3"]);
});

test("a rolling restart waits for a member that is killed, and does not start it", { timeout }, async (t) => {
  const cluster = killable(await fakeCluster(t));
  let failedProbes = 0;
  cluster.servesLinearizable = async (member) => {
    const runs = cluster.members.some(({ name, pid }) => name === member && pid !== null);
    failedProbes += Number(!runs);
    return runs;
  };
  const kill = begin({ kind: "kill", member: "leader" }, cluster);
  const { verifyAtEnd } = await kill.effect;
  const rolling = begin({ kind: "rolling-restart" }, cluster);
  const sustained = (await rolling.effect).sustain?.(AbortSignal.abort());
  await Promise.race([sustained, eventually(() => failedProbes >= 2)]);
  assert.equal(await verifyAtEnd?.(), null);
  await kill.heal();
  await sustained;
  assert.ok(rolling.metrics.has("longest restart"));
});

test("a member that two faults pause is resumed once, when the second has healed", async (t) => {
  const { cluster } = await fakeCluster(t);
  const resume = t.mock.method(cluster, "resume");
  const faults = [1, 2].map((seed) => begin({ kind: "pause", member: "leader" }, cluster, seed));
  await Promise.all(faults.map(({ effect }) => effect));
  for (const [healed, { heal }] of faults.entries()) {
    await heal();
    assert.equal(resume.mock.callCount(), healed);
  }
});

test("a proxy that is blocked by two faults reopens when the second has healed", { timeout }, async (t) => {
  const { cluster, toxiproxy } = await fakeCluster(t);
  const closed = async () => (await toxiproxy.proxies()).filter(({ enabled }) => !enabled).length;
  const leader = begin({ kind: "partition", isolate: "leader", as: "reject" }, cluster, 1);
  const majority = begin({ kind: "partition", isolate: "majority", as: "reject" }, cluster, 2);
  await Promise.all([leader.effect, majority.effect]);
  assert.equal(await closed(), 6);
  await majority.heal();
  assert.equal(await closed(), 4);
  await leader.heal();
  assert.equal(await closed(), 0);
});

test("a hold waits for a reversal in progress, and a failed reversal is retried", async (t) => {
  const { cluster } = await fakeCluster(t);
  let fail = (_: Error): void => undefined;
  const first = await hold(cluster, ["n1"], "down", () => new Promise((_, reject) => (fail = reject)));
  const ending = assert.rejects(first(), /no start/);
  let [ends, isTaken] = [0, false];
  const end = async (): Promise<void> => assert.ok(++ends > 1, "not yet");
  const taking = hold(cluster, ["n1"], "down", end).finally(() => (isTaken = true));
  await turn();
  assert.equal(isTaken, false);
  fail(new Error("no start"));
  await ending;
  const second = await taking;
  await assert.rejects(second(), /not yet/);
  await second();
  await second();
  assert.deepEqual([ends, isHeld(cluster, "n1", "down")], [2, false]);
});
