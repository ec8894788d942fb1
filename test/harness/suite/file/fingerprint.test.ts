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

test("only plans with short or fractional delays lose the fingerprint that 0.6.0 gave them", () => {
  const kept = [
    ["topology: { sites: [a, b, c], rtt: 10ms }", "3b23b978"],
    ["topology: { sites: [a, b, c], rtt: 41ms, links: { a/b: 0ms } }", "e1469db8"],
    ["  - { phase: steady, latency: { between: members, delay: 5ms, jitter: 2ms } }", "52a044b0"],
    ["  - { phase: steady, latency: { between: members, kilobytesPerSecond: 100 } }", "f2f7c324"],
    ["proxy: toxiproxy\ntopology: { sites: [a, b, c], rtt: 2ms }", "3524b37e"],
  ];
  const restarted = [
    ["topology: { sites: [a, b, c], rtt: 9ms }", "457382ce"],
    ["topology: { sites: [a, b, c], rtt: 1.2ms }", "a45acf02"],
    ["topology: { sites: [a, b, c], rtt: 40ms, links: { a/b: 2ms } }", "445ccce3"],
    ["  - { phase: steady, latency: { between: members, delay: 4ms } }", "ccb40611"],
    ["  - { phase: steady, latency: { between: members, delay: 20ms, jitter: 0.5ms } }", "c6e25b7a"],
  ];
  for (const [added, released] of kept) assert.equal(of(PLAN + added).id, released, added);
  for (const [added, released] of restarted) assert.notEqual(of(PLAN + added).id, released, added);
});
