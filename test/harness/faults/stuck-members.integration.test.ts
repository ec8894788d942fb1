/** A later fault must not hide a member that hangs after its restart. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { FaultController } from "../../../src/harness/faults/controller.ts";
import { waitUntilServing } from "../../../src/harness/faults/members/rolling.ts";
import { fakeCluster } from "./support.ts";

const PHASE = { name: "steady", durationMs: 10 };
const KIND = { name: "any", inject: async () => ({ members: [], description: "" }) };
const SHORT = { name: "short", fault: { kind: "any" }, phase: "steady", atMs: 1, durationMs: 1 };
const WHOLE_PHASE = { ...SHORT, name: "whole", atMs: 0, durationMs: PHASE.durationMs };

async function afterRestartTimeout(t: TestContext) {
  const { cluster, toxiproxy, claims } = await fakeCluster(t);
  let nowMs = 0;
  const now = t.mock.method(performance, "now", () => (nowMs += 40_000));
  await assert.rejects(waitUntilServing("n2", { cluster, interrupted: t.signal }), /n2 does not serve 60 s/);
  now.mock.restore();
  const controller = new FaultController({ cluster, toxiproxy, kinds: [KIND], seed: 1, nowNs: () => 0, record() {} });
  const refusals = async (): Promise<readonly string[]> => {
    const results = await controller.runPhase(PHASE, [SHORT, WHOLE_PHASE], t.signal, async () => {});
    return results.flatMap(({ unverified }) => (unverified?.cause === "not-injected" ? unverified.reason : []));
  };
  return { cluster, claims, controller, refusals };
}

test("planned faults are left out until a member whose restart timed out has served again", async (t) => {
  const { claims, refusals } = await afterRestartTimeout(t);
  const reason = "it could not be injected: n2 still does not serve after its restart";
  assert.deepEqual(await refusals(), [reason, reason]);
  claims.servesLinearizable = true;
  assert.deepEqual(await refusals(), []);
  claims.servesLinearizable = false;
  assert.deepEqual(await refusals(), []);
});

test("a stuck member that has left the cluster holds up no fault", async (t) => {
  const { cluster, refusals } = await afterRestartTimeout(t);
  cluster.members = cluster.members.filter(({ name }) => name !== "n2");
  assert.deepEqual(await refusals(), []);
});

test("a fault on demand is injected beside a stuck member", async (t) => {
  const { controller } = await afterRestartTimeout(t);
  assert.notEqual((await controller.begin(SHORT, t.signal)).active, null);
});
