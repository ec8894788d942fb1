/** A plan's fingerprint changes with what it measures, and with nothing else. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import { changedKeys } from "../../../../src/harness/metrics/trends/plan-versions.ts";
import type { PlanFingerprint } from "../../../../src/harness/model/suite-run.ts";
import { duration } from "../../../../src/harness/plan/duration.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import type { PlanKinds } from "../../../../src/harness/plan/schema.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { fingerprintOf, isRevisedSinceRelease } from "../../../../src/harness/suite/file/fingerprint.ts";

const PLAN = `
name: mine
clients: { rewatchEvery: 1s }
phases:
  - { name: steady, open: { ratePerSecond: 100 }, duration: 10s, mix: { put: 1, get-linearizable: 3 } }
faults:
  - { phase: steady, at: 1s, duration: 1s, pause: { member: leader } }
  - { phase: steady, at: 5s, duration: 1s, pause: { member: follower } }
`;

function of(text: string, kinds: PlanKinds = BUILT_IN): PlanFingerprint {
  return fingerprintOf(
    parsePlan(text, "plan.yaml", () => 1, kinds),
    kinds,
  );
}

test("the fingerprint that histories have stored for a plan never changes", () => {
  assert.equal(of(PLAN).id, "1f20ab6b");
  assert.equal(isRevisedSinceRelease("test/harness/suite/released/steady.yaml"), false);
});

test("a plan that also stops at a crash or a liveness failure keeps its series", () => {
  assert.equal(of(`${PLAN}stopEarly: [violation, crash, liveness]`).id, of(`${PLAN}stopEarly: [violation]`).id);
});

test("labels, order, aliases, units, spelled-out defaults, seeds, checks and thresholds do not count", () => {
  const same = `
# A comment.
faults:
  - { pause: { member: follower }, phase: steady, at: 5000ms, duration: 1s }
  - { phase: steady, at: 1s, duration: 1s, pause: { member: leader } }
phases:
  - { name: steady, open: { arrivals: poisson, ratePerSecond: 100 }, duration: 10s, via: any,
      mix: { get-linearizable: 75, put: 25, range: 0 } }
clients: { rewatchEvery: 1000ms, workers: 1, tokens: simple, deadline: 2s }
name: renamed
description: Now with a description.
target: etcd
members: 3
peerTls: false
clientTls: false
env: {}
keys: { count: 64 }
seed: 7
checks: [linearizable]
failOnLog: [BUG]
thresholds: [put.steady.p99 < 1s]
`;
  assert.deepEqual(of(same), of(PLAN));
});

test("every edit of the load, the cluster or the faults counts, and its key is named", () => {
  for (const [key, edited] of [
    ["phases", PLAN.replace("100", "50")],
    ["phases", PLAN.replace("put: 1", "put: 2")],
    ["faults", PLAN.replace("at: 5s", "at: 6s")],
    ["clients", PLAN.replace("rewatchEvery: 1s", "workers: 2")],
    ["members", `${PLAN}members: 5`],
    ["keys", `${PLAN}keys: { valueBytes: 4096 }`],
    ["flags", `${PLAN}flags: { snapshot-count: 100 }`],
    ["peerTls", `${PLAN}peerTls: true`],
    ["clientTls", `${PLAN}clientTls: mutual`],
    ["clients", PLAN.replace("rewatchEvery: 1s", "rewatchEvery: 1s, tokens: jwt")],
    ["locks", `${PLAN}locks: { clients: 2 }`],
  ] as const) {
    assert.deepEqual(changedKeys(of(PLAN), of(edited)), [key]);
    assert.notEqual(of(edited).id, of(PLAN).id);
  }
});

test("settings that a later release adds leave the fingerprint alone", () => {
  const withWorkload = (settings: z.ZodType): PlanKinds => ({
    ...BUILT_IN,
    workloads: [...BUILT_IN.workloads, { name: "extra", description: "", settings }],
  });
  const before = withWorkload(z.strictObject({ count: z.number() }));
  const fields = z.strictObject({
    count: z.number(),
    every: duration.prefault("60s"),
    mode: z.enum(["drop"]).prefault("drop"),
    section: z.strictObject({ size: z.number().default(3) }).prefault({}),
  });
  const after = withWorkload(fields);
  assert.deepEqual(of(PLAN, after), of(PLAN));
  assert.notEqual(of(`${PLAN}extra: {}`, withWorkload(z.strictObject({}))).id, of(PLAN).id, "a workload that is on");
  assert.deepEqual(of(`${PLAN}extra: { count: 1 }`, after), of(`${PLAN}extra: { count: 1 }`, before));
});

const fault = (text: string): string => `  - { phase: steady, ${text} }\n`;
const loss = (between: string): string => fault(`packet-loss: { between: ${between}, percent: 1 }`);
const sites = (text: string): string => `topology: { sites: [a, b, c], ${text} }\n`;
const TWO_SITES_USED = `members: 2\n${sites("rtt: 40ms, links: { a/b: 2ms }")}`;

test("a plan whose delays keep their timers keeps the fingerprint that 0.10.0 gave it", () => {
  for (const [added, released] of [
    [sites("rtt: 9ms"), "effc4ffb"],
    [sites("rtt: 1.2ms"), "18ea551c"],
    [sites("rtt: 10.001ms"), "324f7969"],
    [sites("rtt: 40ms, links: { a/b: 1ms, b/c: 1ms, a/c: 1ms }"), "f122c21f"],
    [TWO_SITES_USED, "012ac03d"],
    [`proxy: toxiproxy\n${sites("rtt: 40ms")}`, "222a878f"],
    [`proxy: toxiproxy\n${sites("rtt: 2ms")}`, "3524b37e"],
    [fault("latency: { between: members, delay: 4ms }"), "8b7d853e"],
    [fault("latency: { between: members, delay: 20ms, jitter: 0.5ms }"), "97b56bc7"],
    [fault("latency: { between: members, kilobytesPerSecond: 100 }"), "f2f7c324"],
    [loss("members") + sites("rtt: 2ms"), "d05fff06"],
    [loss("clients, member: n2") + sites("rtt: 2ms, clients: a"), "7a01bb0d"],
    [`${loss("a/b")}members: 5\n${sites("rtt: 2ms")}`, "25cfbca7"],
    [fault("nemesis: { kinds: { kill: 1, latency: 0 } }"), "f46727a5"],
  ]) {
    const { id, isRevised } = of(PLAN + added);
    assert.deepEqual([id, isRevised], [released, undefined], added);
  }
});

test("a plan that had an ordinary timer in 0.10.0 starts a new series, also beside precise ones", () => {
  for (const [added, released] of [
    [sites("rtt: 10ms"), "3b23b978"],
    [sites("rtt: 41ms, links: { a/b: 0ms }"), "e1469db8"],
    [sites("rtt: 40ms, links: { a/b: 2ms }"), "7875833e"],
    [fault("grow: { by: 1 }") + TWO_SITES_USED, "19aed339"],
    [fault("latency: { between: members, delay: 5ms, jitter: 2ms }"), "52a044b0"],
    [fault("latency: { between: clients, delay: 20ms }") + sites("rtt: 2ms"), "2219ea2a"],
    [fault("latency: { between: members, delay: 2ms }") + sites("rtt: 40ms"), "595f40dd"],
    [loss("members"), "cd58845f"],
    [loss("clients") + sites("rtt: 2ms"), "3d573a82"],
    [`${loss("members")}members: 5\n${sites("rtt: 2ms")}`, "2e46742a"],
    [fault("nemesis: {}"), "0e34d4ab"],
    [fault("nemesis: { kinds: { packet-loss: 1 } }"), "937db90b"],
  ]) {
    const { id, isRevised } = of(PLAN + added);
    assert.notEqual(id, released, added);
    assert.equal(isRevised, true, "nor does it continue a history without fingerprints");
  }
});

test("the fingerprint of a plan with such a delay is as stable as any other", () => {
  assert.equal(of(PLAN + sites("rtt: 10ms")).id, "994bbd73");
});
