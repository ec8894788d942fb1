/** Tests that the owner of a cluster ends it in every case, with runtimes that only record what they are asked. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LaunchError } from "../../../../src/harness/cluster/cluster.ts";
import type { StopSignal } from "../../../../src/harness/model/events.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { exitCodeOfError } from "../../../../src/harness/run/error.ts";
import { type ClusterTarget, withCluster, withClusters } from "../../../../src/harness/run/launch/with-cluster.ts";

const PLAN = parsePlan(
  "{ name: a, phases: [{ name: a, duration: 1s, open: { ratePerSecond: 1 }, mix: { put: 1 } }] }",
  "plan",
  () => 1,
  BUILT_IN,
);

function setUp() {
  const calls: string[] = [];
  let force: (signal: StopSignal) => void = () => undefined;
  const again = new Promise<StopSignal>((resolve) => {
    force = resolve;
  });
  const interruption = { signal: new AbortController().signal, by: null as StopSignal | null, again };
  const target = (name: string, starting: () => Promise<unknown> = async () => undefined): ClusterTarget => {
    const record = (what: string) => () => void calls.push(`${what} ${name}`);
    const cluster = { members: [], stop: record("stop"), killAll: record("kill") };
    const via = { builds: { others: new Map() }, launch: () => starting().then(() => ({ cluster })) };
    return { plan: PLAN, via, folder: "", cleanUp: record("clean") } as unknown as ClusterTarget;
  };
  return { calls, interruption, force, target };
}

const exitCodeOf = (work: Promise<unknown>): Promise<unknown> => work.then(() => 0, exitCodeOfError);
const failing = (): Promise<never> => Promise.reject(new LaunchError("n1 did not start"));

test("a cluster is stopped and then cleaned up, whether its body returns or throws", async () => {
  const { calls, interruption, target } = setUp();
  assert.equal(await withCluster(target("a"), interruption, async () => 7), 7);
  await assert.rejects(
    withCluster(target("b"), interruption, () => Promise.reject(new RangeError())),
    RangeError,
  );
  assert.deepEqual(calls, ["stop a", "clean a", "stop b", "clean b"]);
});

test("a failed launch waits for the slower cluster beside it, and stops that", async () => {
  const { calls, interruption, target } = setUp();
  const targets = [target("a", failing), target("b", () => new Promise(setImmediate))];
  assert.equal(await exitCodeOf(withClusters(targets, interruption, () => assert.fail("the body ran"))), 69);
  assert.deepEqual(calls, ["stop b", "clean a", "clean b"]);
});

test("a launch that fails after a signal ends with the signal's exit code", async () => {
  const { interruption, target } = setUp();
  interruption.by = "SIGTERM";
  assert.equal(await exitCodeOf(withCluster(target("a", failing), interruption, async () => undefined)), 143);
});

test("the second signal kills the members without waiting for the body", async () => {
  const { calls, interruption, force, target } = setUp();
  const stuck = withCluster(target("a"), interruption, () => new Promise(() => force("SIGINT")));
  assert.equal(await exitCodeOf(stuck), 130);
  assert.deepEqual(calls, ["kill a"]);
});
