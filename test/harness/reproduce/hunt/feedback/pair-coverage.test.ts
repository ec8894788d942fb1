/** A pair counts as covered only if a run's records show it, and hunts prefer the others. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import type { RunEvent } from "../../../../../src/harness/model/events.ts";
import type { Fault } from "../../../../../src/harness/model/plan.ts";
import { BUILT_IN } from "../../../../../src/harness/registry.ts";
import type { RunRecords } from "../../../../../src/harness/reproduce/hunt/feedback/activity-spans.ts";
import {
  HuntFeedback,
  readFindings,
  writeFindings,
} from "../../../../../src/harness/reproduce/hunt/feedback/findings.ts";
import { loggedSpans } from "../../../../../src/harness/reproduce/hunt/feedback/logged-activities.ts";
import { nextPlan } from "../../../../../src/harness/reproduce/hunt/feedback/next-plan.ts";
import { coveredPairs } from "../../../../../src/harness/reproduce/hunt/feedback/pair-coverage.ts";
import { SweepQueue } from "../../../../../src/harness/reproduce/hunt/feedback/sweep-queue.ts";
import { pairKey, possiblePairs } from "../../../../../src/harness/reproduce/hunt/generate/directed/pairs.ts";
import { goalOf } from "../../../../../src/harness/reproduce/hunt/generate/goal.ts";
import { isRepeatedBySeed } from "../../../../../src/harness/reproduce/hunt/hunt-target.ts";
import { temporaryDirectory } from "../../../cluster/support.ts";
import { searchSpaceFor } from "../generate/search-spaces.ts";

const SPACE = searchSpaceFor("ts");
const ALL = ["n1", "n2", "n3"];
const FAULTS: Readonly<Record<string, Fault>> = {
  down: { kind: "kill", member: "n1" },
  quota: { kind: "quota" },
  slow: { kind: "disk", is: "slow" },
  defragment: { kind: "defragment", everyMs: 50 },
  rarely: { kind: "defragment", everyMs: 900 },
  users: { kind: "change-users", everyMs: 50 },
  "few-users": { kind: "change-users", everyMs: 2000 },
};

function injected(fault: string, members: readonly string[], startS: number, endS: number): RunEvent[] {
  return [
    { atNs: startS * 1e9, kind: "fault-injected", fault, members, description: "" },
    { atNs: endS * 1e9, kind: "fault-healed", fault },
  ];
}

function defragmented(startS: number, endS: number, fault = "defragment"): RunEvent[] {
  return [
    ...injected(fault, ALL, 0, 10),
    { atNs: startS * 1e9, kind: "calls-started", fault },
    { atNs: endS * 1e9, kind: "calls-ended", fault },
  ];
}

function started(member: string, atS: number): RunEvent {
  return { atNs: atS * 1e9, kind: "member-started", member, pid: 1 };
}

/** The pairs of a run whose load lasts for 10 s. */
function coveredIn(happened: readonly RunEvent[], others: Partial<RunRecords> = {}): readonly string[] {
  const faults = Object.entries(FAULTS).map(([name, fault]) => ({ name, fault, phase: "p", atMs: 0, durationMs: 1 }));
  const events: RunEvent[] = [
    ...ALL.map((member) => started(member, -1)),
    { atNs: 0, kind: "phase-started", phase: "p" },
    ...happened.toSorted((a, b) => a.atNs - b.atNs),
    { atNs: 10e9, kind: "phase-ended", phase: "p" },
  ];
  return coveredPairs({ plan: { ...SPACE.template, faults }, events, coverage: [], logged: [], ...others }, SPACE).map(
    pairKey,
  );
}

test("a state meets what ran while it lasted, if it was verified", () => {
  const down = injected("down", ["n1"], 2, 5);
  assert.deepEqual(coveredIn([...down, ...defragmented(3, 4)]), ["defragmentation during member down"]);
  assert.deepEqual(coveredIn([...down, ...defragmented(6, 7)]), []);
  assert.deepEqual(coveredIn([...down, ...defragmented(3, 4, "rarely")]), []);
  assert.deepEqual(coveredIn([...down, ...injected("users", ALL, 0, 10)]), ["change of users during member down"]);
  assert.deepEqual(coveredIn([...down, ...injected("few-users", ALL, 0, 10)]), []);
  assert.deepEqual(coveredIn([...injected("down", ["n1", "n2"], 2, 5), ...defragmented(3, 4)]), [], "no quorum");
  assert.deepEqual(coveredIn([...injected("down", ["n1"], 3, 3.5), ...defragmented(3, 4)]), []);
  const unproven = { atNs: 4.9e9, kind: "fault-unproven", fault: "down", cause: "no-effect", reason: "" } as const;
  assert.deepEqual(coveredIn([...down, unproven, ...defragmented(3, 4)]), []);
  assert.deepEqual(coveredIn([...down, started("n1", 4.9)]), [], "its own end is no start beside it");
  assert.deepEqual(coveredIn([...down, started("n2", 4)]), ["start during member down"]);
});

test("a state meets the requests that succeeded, and the work that a log shows", () => {
  const down = injected("down", ["n1"], 2, 5);
  const row = (name: string, verified: number) =>
    ({ area: "operation", name, planned: 1, verified, missing: [] }) as const;
  assert.deepEqual(coveredIn(down, { coverage: [row("put", 1), row("delete", 0)] }), [
    "operation put during member down",
  ]);
  const savedAt = (...seconds: readonly number[]): Partial<RunRecords> => {
    const lines = seconds.map((second) => `{"ts":"${new Date(second * 1000).toISOString()}","msg":"saved snapshot"}`);
    return { logged: loggedSpans("n2", "saved snapshot", lines, 0) };
  };
  assert.deepEqual(coveredIn(down, savedAt(3)), ["taking a snapshot during member down"]);
  assert.deepEqual(coveredIn(down, savedAt(1, 6)), []);
  assert.equal(savedAt(3, 3.01, 3.02).logged?.length, 1);
});

test("a quota is exceeded only from when the store is full", () => {
  const figures = [{ name: "full after", value: 3e9, unit: "ns" }] as const;
  const quota = [
    ...injected("quota", ALL, 1, 8),
    { atNs: 8e9, kind: "fault-measured", fault: "quota", figures } as const,
  ];
  assert.deepEqual(coveredIn([...quota, ...defragmented(5, 6)]), ["defragmentation during exceeded quota"]);
  assert.deepEqual(coveredIn([...quota, ...defragmented(2, 3)]), []);
});

test("the state of one member's disk meets only the activities of that member", () => {
  assert.deepEqual(coveredIn([...injected("slow", ["n1"], 2, 5), started("n1", 3)]), ["start during slow disk"]);
  assert.deepEqual(coveredIn([...injected("slow", ["n1"], 2, 5), started("n2", 3)]), []);
});

test("a pause at a site holds the activity that it was directed at, from when it fired", () => {
  const space = searchSpaceFor("etcd@3.7.5+instrumented");
  const meets = (name: string, firedS: number): boolean => {
    const faults = [
      { name, fault: { kind: "pause-at-lock" }, phase: "p", atMs: 0, durationMs: 1 },
      { name: "defragment", fault: { kind: "defragment", everyMs: 50 }, phase: "p", atMs: 0, durationMs: 1 },
    ];
    const events: RunEvent[] = [
      ...defragmented(1, 9),
      ...injected(name, ["n2"], 1, 9),
      { atNs: firedS * 1e9, kind: "lock-sites", fault: name, sites: ["a"] },
      { atNs: 3e9, kind: "snapshot-sent", member: "n1", to: "n2" },
    ];
    events.sort((a, b) => a.atNs - b.atNs);
    const met = coveredPairs({ plan: { ...space.template, faults }, events, coverage: [], logged: [] }, space);
    return met.map(pairKey).includes("receiving a snapshot during defragmentation");
  };
  const directed = "pause-at-lock-in-defragmentation-1";
  assert.deepEqual([meets(directed, 2), meets(directed, 8), meets("pause-at-lock", 2)], [true, false, false]);
});

test("two activities meet only on a member on which the first is held open", () => {
  const pair = "receiving a snapshot during defragmentation";
  const both = [...defragmented(1, 9), { atNs: 3e9, kind: "snapshot-sent", member: "n1", to: "n2" } as const];
  assert.ok(coveredIn([...both, ...injected("slow", ["n2"], 2, 5)]).includes(pair));
  for (const hold of [[], injected("slow", ["n3"], 2, 5), injected("slow", ["n2"], 7, 9)])
    assert.ok(!coveredIn([...both, ...hold]).includes(pair));
  assert.ok(
    !coveredIn([...both, ...injected("slow", ["n2"], 2, 5)]).includes("defragmentation during defragmentation"),
  );
});

test("a later hunt prefers the pairs that are not covered, and does not claim that a seed repeats those plans", (t) => {
  const file = join(temporaryDirectory(t), "findings.json");
  const possible = possiblePairs(SPACE);
  const earlier = new HuntFeedback(BUILT_IN);
  earlier.addPairs({ possible, met: possible.filter((_, i) => i % 4 > 0) });
  writeFindings(file, earlier.stored);
  const later = new HuntFeedback(BUILT_IN, readFindings(file));
  const seeds = Array.from({ length: 50 }, (_, seed) => seed).filter((seed) => goalOf(seed, SPACE).kind === "pair");
  const unmet = seeds.filter((seed) => {
    const { plan, goal } = nextPlan(seed, SPACE, later, new SweepQueue());
    assert.equal(isRepeatedBySeed(plan), JSON.stringify(goal) === JSON.stringify(goalOf(seed, SPACE)));
    return goal.kind === "pair" && !later.isCovered(goal);
  });
  assert.ok(unmet.length > 0.6 * seeds.length, `${unmet.length} of ${seeds.length}`);
});

test("a pair that does not meet is tried ever less often", () => {
  const pair = { first: "learner", second: "start" };
  const findings = new HuntFeedback(BUILT_IN);
  for (let plans = 0; plans < 3; plans++) findings.addPairs({ possible: [pair], tried: pair, met: [] });
  assert.deepEqual([findings.isCovered(pair), findings.weightOf(pair)], [false, 0.25]);
});
