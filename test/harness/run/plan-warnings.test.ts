/** What a plan's warnings foresee, where they stop, and that their remedies work. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { announce } from "../../../src/commands/shared/announce.ts";
import { validate } from "../../../src/commands/validate.ts";
import { every } from "../../../src/harness/faults/network/flap.ts";
import { jsonSchemaOf, propertyOf } from "../../../src/harness/plan/json-schema.ts";
import { shippedPlans } from "../../../src/harness/plan/shipped.ts";
import { loadPlanFile, loadPlanText } from "../../../src/harness/run/plan-file.ts";
import { planWarnings } from "../../../src/harness/run/plan-warnings.ts";
import { slowTest } from "../../support/effort.ts";
import { temporaryFolder } from "../../support/resources.ts";

const PLAN = `
name: config-store
phases:
  - { name: steady, open: { ratePerSecond: 150 }, duration: 8s, mix: { get-linearizable: 90, put: 10 } }
faults:
  - { partition: { isolate: leader }, phase: steady, at: 3s, duration: 3s }`;
const HOUR_MS = 3_600_000;
const P99 = "thresholds=put.steady.p99 < 50ms";

function load(...set: string[]) {
  return loadPlanText(PLAN, "plan", ".", { set });
}

async function said(...set: string[]): Promise<string> {
  const { plan, registry } = await load(...set);
  return planWarnings(plan, registry).join("\n");
}

test("a percentile with too few samples has three remedies, each of which ends the warning", async (t) => {
  assert.equal(
    await said(P99),
    "put.steady.p99 < 50ms is likely to be INCONCLUSIVE, because it needs 1,000 samples and gets about 45: " +
      "run the plan with --duration 232s or --rate 4350, or use put.steady.p50",
  );
  const folder = temporaryFolder(t);
  const file = join(folder, "plan.yaml");
  writeFileSync(file, PLAN);
  const validated = async (options: object) => JSON.stringify(await validate(file, { set: [P99], ...options }));
  assert.match(await validated({}), /INCONCLUSIVE/);
  assert.doesNotMatch(await validated({ duration: "232s" }), /INCONCLUSIVE/);
  assert.doesNotMatch(await validated({ rate: 4350 }), /INCONCLUSIVE/);
  assert.doesNotMatch(await said(P99, "faults.0.every=4s"), /--duration/);
  assert.equal(await said("thresholds=put.steady.p50 < 50ms"), "");
});

test("samples are counted by subject, member and interval", async () => {
  assert.equal(await said("thresholds=request.run.p99 < 1s"), "");
  assert.match(await said("thresholds=request@n2.run.p99 < 1s"), /gets about 400:/);
  assert.match(await said("thresholds=put.after-partition-leader.p90 < 1s"), /needs 100 samples and gets about 30:/);
  assert.equal(await said("thresholds=watch.run.p99 < 1s", "clients.watchersPerMember=10"), "");
  assert.match(await said("thresholds=watch.run.p50 < 1s", "clients.watchersPerMember=0"), /watchersPerMember=1$/);
});

test("nothing is claimed of a closed loop, or of an interval that a condition ends", async () => {
  assert.equal(await said(P99, "faults=[]", "phases.steady.open=null", "phases.steady.closed.concurrency=1"), "");
  assert.equal(await said("thresholds=put.after-partition-leader.p90 < 1s", "faults.0.until=leader-change"), "");
});

test("a fault and its recovery leave no healthy time, but maintenance does", async () => {
  const healthy = "thresholds=put.healthy.errors < 1%";
  assert.equal(await said(healthy), "");
  assert.match(await said(healthy, "faults.0.at=0s"), /leave no healthy time: .* use put\.open-loop\.errors$/);
  assert.equal(await said(healthy, "faults.0.at=0s", "phases.steady.duration=20s"), "");
  assert.equal(await said(healthy, "faults=[{ compact: {}, phase: steady }]"), "");
});

test("a listed check without requests, and a trigger without a cause, are foreseen", async () => {
  assert.match(await said("checks=[serializable]"), /^the check serializable is likely to be INCONCLUSIVE/);
  assert.equal(await said("checks=[serializable]", "phases.steady.mix.get-serializable=1"), "");
  assert.match(await said("faults.0.after=leader-change"), /every fault waits for a trigger/);
});

test("many keys draw a warning only if they are written and checked in epochs", async () => {
  const many = ["keys.count=3000000", "compactions.every=5s"];
  const written = ["phases.steady.open.ratePerSecond=10000", "phases.steady.duration=30m", "phases.steady.mix.put=30"];
  const both = [...many, ...written, "epochs={}"];
  assert.match(await said(...both), /3,000,000 keys in epochs takes about 1\.9 GB.* --set keys\.count=1000000$/);
  assert.equal(await said(...both, "keys.count=1000000", "keys.preload=true"), "");
  assert.equal(await said(...many, ...written), "");
  assert.equal(await said(...many, "epochs={}"), "");
});

test("the warning of many keys counts the lists of `kubernetes`, and their values", async () => {
  const kubernetes = "kubernetes={ apiServers: 3, pageKeys: 500, listEvery: 30s, compactEvery: 30s, keysPerLease: 9 }";
  const listed = [kubernetes, "epochs={}", "keys.preload=true", "keys.valueBytes=256"];
  assert.match(await said(...listed, "keys.count=500000"), /500,000 keys .* about 1\.8 GB.* keys\.count=170000$/);
  assert.equal(await said(...listed, "keys.count=200000"), "");
  assert.match(await said(...listed, "keys.count=150000", "keys.valueBytes=2048"), /about 1\.6 GB/);
});

test("a fault that ends before its first flap is told how to repeat", async () => {
  assert.equal(
    await said("faults.0.partition.every=4s"),
    "fault partition-leader lasts 3.00 s, so it cannot flap every 4.00 s: " +
      "to repeat it, move `every` out of `partition`, beside `duration`",
  );
  assert.match(await said("faults.0.partition.every=3s"), /cannot flap .*: shorten or remove/);
  assert.match(await said("faults.0.partition.every=4s", "faults.0.every=5s"), /: shorten or remove/);
  assert.equal(await said("faults.0.every=4s"), "");
  assert.equal(await said("faults.0.partition.every=1s"), "");
  assert.equal(await said("faults.0.partition.every=4s", "faults.0.until=needs-snapshot"), "");
  assert.equal(await said("faults.0={ compact: { every: 4s }, duration: 3s }"), "");
  for (const { name, settings, flaps = false } of (await load()).registry.faults)
    assert.equal(flaps, propertyOf(jsonSchemaOf(settings), "every")?.description === every.description, name);
});

slowTest("no shipped plan has a warning, apart from one suggested topology", async () => {
  for (const { name } of shippedPlans()) {
    const { plan, registry } = await loadPlanFile(name, { trust: true, acceptsCosts: true });
    // This plan keeps the delay with which its bug was reproduced, and with it the hash under which runs are stored.
    const expected = name === "bugs/etcd-14027" ? ["topology: { sites: [a, b, c], rtt: 40ms }"] : [];
    const warnings = planWarnings(plan, registry).map((text) => /`(topology: .*)`/.exec(text)?.[1] ?? text);
    assert.deepEqual(warnings, expected, name);
  }
});

test("a command says a warning once, and how a long one outlives its connection", async () => {
  const announced = (plans, durationMs: number, environment = {}): string[] => {
    const lines: string[] = [];
    announce({ progress: { log: (line) => lines.push(line) }, environment }, plans, durationMs);
    return lines;
  };
  assert.equal(announced([await load(P99), await load(P99, "members=5")], HOUR_MS).length, 1);
  assert.match(announced([], 8 * HOUR_MS).join(), /even under nohup.*setsid or in tmux/);
  assert.deepEqual(announced([], 8 * HOUR_MS, { TMUX: "session" }), []);
});

test("a build that cannot change the size of its WAL segments says so", async () => {
  const on = (target: string): Promise<string> => said("env.FAULTLINE_WAL_SEGMENT_BYTES=4096", `target=${target}`);
  assert.match(await on("etcd@3.7.5"), /^this target ignores FAULTLINE_WAL_SEGMENT_BYTES: only ts and instrumented/);
  assert.deepEqual([await on("etcd@3.4.23+instrumented"), await on("ts")], ["", ""]);
});

test("a reversed comparison and a limit in minutes get a warning, unless they may be meant", async () => {
  const on = (...texts: string[]) => said(`thresholds=${JSON.stringify(texts)}`);
  assert.match(await on("put.run.p50 > 100ms"), /did you mean put.run.p50 < 100ms\?$/);
  assert.match(await on("put.run.throughput <= 10/s"), /did you mean put.run.throughput >= 10\/s\?$/);
  for (const metric of ["put.run.p50", "watch.run.max", "put@n1.run.outage", "request.run.cpu"])
    assert.match(await on(`${metric} < 100m`), /in minutes: did you mean 100ms\?$/);
  assert.match(await on("put.run.p50 < 100s"), /check its unit$/);
  assert.equal(await on("put.run.p50 > 10ms", "put.run.p50 < 20ms", "put@n1.run.outage < 2m", "put.run.max < 10s"), "");
  assert.equal(await on("cluster.run.elections > 0", "put@hit.run.errors > 50%", "put.run.throughput > 1/s"), "");
});
