/** Thresholds that a plan's own target can measure, but the one that replaces it cannot. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { validate } from "../../src/commands/validate.ts";

async function warningsOf(plan: string, threshold: string, target: string) {
  return (await validate(plan, { target, set: ["faults=[]", `thresholds=${threshold}`] })).plans[0]?.warnings;
}

test("a threshold on elections draws a warning on a store without a leader", async () => {
  const threshold = "cluster.run.elections-without-fault < 1";
  assert.deepEqual(await warningsOf("objects", threshold, "kine"), [
    `${threshold} is always INCONCLUSIVE, because kine has no leader`,
  ]);
  assert.equal(await warningsOf("objects", threshold, "ts"), undefined);
  assert.equal(await warningsOf("objects", "request.run.errors < 1%", "kine"), undefined);
});

test("a threshold on a member that the endpoints lack is refused instead of being left out", async () => {
  const target = "endpoints=127.0.0.1:1,127.0.0.1:2";
  await assert.rejects(warningsOf("steady", "put@n3.run.outage < 1s", target), /the members and sites are n1, n2$/);
  await assert.doesNotReject(warningsOf("steady", "put@n2.run.outage < 1s", target));
});

test("a threshold may name a member of an external cluster by its own name", async () => {
  const target = "endpoints=127.0.0.1:1,127.0.0.1:2";
  const validated = (text: string, on = target) => validate("maintenance", { target: on, threshold: [text] });
  assert.equal((await validated("put@e1.run.p99.9 < 1s")).plans[0]?.thresholds.at(-1), "put@e1.run.p99.9 < 1s");
  await assert.rejects(validated("put@e1.run.outag < 1s"), /did you mean put@e1\.run\.outage\?$/);
  await assert.rejects(validated("put@e1.run.outage < 1s", "ts"), /the members and sites are n1, n2, n3$/);
});

test("--threshold adds to a plan's thresholds, as it does for run", async () => {
  const { plans } = await validate("steady", { threshold: ["put.steady.p99 < 50ms"] });
  assert.equal(plans[0]?.thresholds.at(-1), "put.steady.p99 < 50ms");
  await assert.rejects(validate("steady", { threshold: ["put.stedy.p99 < 50ms"] }), /--threshold.*steady/);
  await assert.rejects(validate("release", { threshold: ["put.run.p99 < 1s"] }), /--threshold applies to a plan/);
});

async function outageWarnings(threshold: string, ...set: string[]): Promise<string> {
  const { plans } = await validate("quickstart", { set: [...set, `thresholds=${threshold}`] });
  return (plans[0]?.warnings ?? []).join("\n");
}

test("a limit on an outage draws a warning if the heal comes before it", async () => {
  assert.match(
    await outageWarnings("put.run.outage < 15s"),
    /^put\.run\.outage < 15s is INCONCLUSIVE if the failover is slow, because the heal of partition-leader ends the outage after 13\.0 s/,
  );
  assert.match(await outageWarnings("put.run.outage < 5s", "faults.0.duration=2s"), /can pass without a failover/);
  assert.equal(await outageWarnings("put.run.outage < 15s", "faults.0.partition.isolate=follower"), "");
  for (const harmless of ["put.run.outage < 10s", "put@n1.run.outage < 15s", "request.run.outage < 15s"])
    assert.equal(await outageWarnings(harmless), "");
  // Serializable ranges need no leader.
  for (const what of ["request", "range-serializable"])
    assert.equal(await outageWarnings(`${what}.run.outage < 15s`, "phases.steady.mix={ range-serializable: 1 }"), "");
});

test("a limit on an outage draws a warning if the gaps between the requests can exceed it", async () => {
  // One request in a hundred is a delete, which makes five a second.
  assert.match(
    await outageWarnings("delete.run.outage < 500ms"),
    /is likely to be INCONCLUSIVE, because such requests come only every 200 ms on average/,
  );
  assert.equal(await outageWarnings("delete.run.outage < 3s"), "");
  assert.match(await outageWarnings("delete@n1.run.outage < 3s"), /INCONCLUSIVE/);
});
