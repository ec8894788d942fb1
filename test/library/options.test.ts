/** The library refuses invalid input with `PlanError` before it starts anything. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { check, launchCluster, loadPlan, PlanError, run } from "../../src/index.ts";

const refused = (promise: Promise<unknown>, message: RegExp): Promise<void> =>
  assert.rejects(promise, (error) => error instanceof PlanError && message.test(error.message));

test("unknown and invalid options are named", async () => {
  await refused(run("short", { threshold: ["put.run.p99 < 1ms"] } as never), /^run: options: .*"threshold"/);
  await refused(loadPlan("short", { members: 8 }), /^loadPlan: options\.members: /);
  await refused(loadPlan("short", { target: "zookeeper" }), /zookeeper/);
  await refused(launchCluster({ runtime: "vm" } as never), /^launchCluster: options\.runtime: /);
  await refused(launchCluster({ prepareFor: [{ grwo: {} }] }), /^launchCluster: grwo: .*grow/);
  await refused(check(undefined as never), /^check: /);
});

test("a cluster's thresholds are validated before the launch, for any interval that a fault may get", async () => {
  const launching = (text: string) => launchCluster({ thresholds: [text] });
  await refused(
    launching("client.failover.call-erors < 1%"),
    /^launchCluster: .*did you mean client\.failover\.call-errors/,
  );
  await refused(launching("put.run.p99 < 1s"), /unknown metric "put\.run\.p99"/);
  await refused(launching("client.run.view-lag < 1s"), /needs an application with `view`/);
  await refused(launchCluster({ thresholds: ["client.run.call-max < 1s"], report: false }), /report: false/);
});

test("a loaded plan takes no overrides, which would otherwise be ignored", async () => {
  await refused(run(await loadPlan("short"), { thresholds: ["put.run.p99 < 1ms"] }), /"thresholds"/);
});

test("a plan is an object, a shipped name or a path, and options override it", async () => {
  const phases = [{ name: "steady", open: { ratePerSecond: 10 }, duration: "2s", mix: { put: 1 } }];
  const { plan } = await loadPlan({ name: "mine", phases }, { members: 5, seed: 9, durationMs: 4000 });
  assert.deepEqual([plan.members, plan.seed, plan.phases[0]?.durationMs], [5, 9, 4000]);
  assert.equal((await loadPlan("workloads/short.yaml")).plan.name, "short");
  await refused(loadPlan({ name: "mine" }), /phases/);
  await refused(loadPlan(undefined as never), /^plan: /);
});

test("a run on another machine's endpoints needs consent, as on the command line", async () => {
  await refused(run("steady", { target: "endpoints=etcd.invalid:2379" }), /--yes/);
});
