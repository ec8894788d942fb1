/** Directed plans have what their goal needs, on every kind of target. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { loadDurationMs, type Plan, type PlannedFault } from "../../../../../../src/harness/model/plan.ts";
import { effectiveSettings } from "../../../../../../src/harness/plan/effective-settings.ts";
import { settingsOf } from "../../../../../../src/harness/plan/workloads.ts";
import { BUILT_IN } from "../../../../../../src/harness/registry.ts";
import { activitiesOf } from "../../../../../../src/harness/reproduce/hunt/generate/directed/activities.ts";
import { pairKey, possiblePairs } from "../../../../../../src/harness/reproduce/hunt/generate/directed/pairs.ts";
import { activityOf } from "../../../../../../src/harness/reproduce/hunt/generate/directed/scenario.ts";
import { type Goal, goalOf } from "../../../../../../src/harness/reproduce/hunt/generate/goal.ts";
import { directedPlan } from "../../../../../../src/harness/reproduce/hunt/generate/random-plan.ts";
import type { SearchSpace } from "../../../../../../src/harness/reproduce/hunt/generate/search-space.ts";
import { buildOf } from "../../../../cluster/programs.ts";
import { hasFault, searchSpaceFor } from "../search-spaces.ts";
import { kindsIn, planOf } from "./spaces.ts";

const TS = searchSpaceFor("ts");
const INSTRUMENTED = searchSpaceFor("etcd@3.7.5+instrumented");

function directedFaults(plan: Plan, space: SearchSpace): readonly PlannedFault[] {
  return plan.faults.filter((planned) => activityOf(planned, space) !== null);
}

test("a member crashes during each activity, and all restart after it has run again", () => {
  for (const space of [TS, INSTRUMENTED, searchSpaceFor("etcd@3.4.23"), searchSpaceFor("kine-postgres")])
    for (const [seed, activity] of activitiesOf(space).entries()) {
      const plan = planOf(space, { kind: "crash", activity, rounds: 2 }, seed);
      const phases = plan.phases.map(({ name }) => name).filter((name) => !name.startsWith("catch-up"));
      assert.deepEqual(phases, ["steady", "changes-1", "crash-2", "changes-2", "again", "quiet"], activity);
      const crashes = directedFaults(plan, space).filter(({ phase }) => phase !== "again");
      assert.deepEqual(
        crashes.map((crash) => [crash.phase, activityOf(crash, space)]),
        [
          ["steady", activity],
          ["crash-2", activity],
        ],
      );
      assert.deepEqual(plan.faults.at(-1)?.fault, { kind: "kill", member: "all" });
    }
});

test("after a crash the data changes in every way before the activity runs again", () => {
  const plan = planOf(TS, { kind: "crash", activity: "defragmentation", rounds: 1 });
  const [work, crash] = plan.faults;
  assert.ok(work !== undefined && crash !== undefined);
  assert.ok(work.atMs < crash.atMs && crash.atMs < work.atMs + work.durationMs);
  assert.ok(work.atMs + work.durationMs < crash.atMs + crash.durationMs, "it ends before the restart");
  assert.deepEqual(kindsIn(plan, "changes-1"), ["compact", "change-users"]);
  for (const name of ["put", "delete", "update", "remove"]) assert.ok(name in (plan.phases[1]?.mix ?? {}));
  assert.notEqual(plan["leases"], null);
  assert.deepEqual(kindsIn(plan, "again"), ["defragment"]);
});

test("the changes after a crash leave out an operation that a workload rules out, and not the workload", () => {
  const plans = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12].map((seed) =>
    planOf(TS, { kind: "crash", activity: "start" }, seed),
  );
  assert.ok(plans.some((plan) => plan["api"] !== null));
  assert.ok(plans.some(({ phases }) => phases[1]?.mix.rewrite !== undefined));
});

test("no known bug of compactions ends a crash plan, even if the hunt includes known bugs", () => {
  const space = searchSpaceFor("etcd@3.5.4");
  for (let seed = 0; seed < 6; seed++) {
    const { phases } = planOf(space, { kind: "crash", activity: "start" }, seed);
    assert.doesNotMatch(JSON.stringify(phases), /rewrite|look-back/);
  }
});

test("a crash waits for its activity's trigger, or acts at a site", () => {
  const crashOf = (space: SearchSpace, goal: Goal): PlannedFault | undefined =>
    directedFaults(planOf(space, goal), space)[0];
  const sender = crashOf(TS, { kind: "crash", activity: "sending a snapshot" });
  assert.deepEqual([sender?.after, sender?.fault["member"]], ["snapshot", "leader"]);
  const starting = crashOf(INSTRUMENTED, { kind: "crash", activity: "start", crashesAtSites: 1 });
  assert.deepEqual([starting?.fault.kind, starting?.fault["restart"]], ["kill-at-lock", true]);
  assert.equal(directedPlan(1, "directed", TS, { kind: "crash", activity: "start", crashesAtSites: 1 }), null);
});

test("a sweep spares one member, restarts only one for its survey, and ends within about a minute", () => {
  for (let seed = 0; seed < 6; seed++) {
    const plan = planOf(INSTRUMENTED, { kind: "crash", activity: "start", crashesAtSites: 100 }, seed);
    assert.deepEqual(kindsIn(plan, "steady"), ["kill-at-lock", "kill-at-lock"]);
    assert.deepEqual(kindsIn(plan, "again"), ["delay-locks"]);
    assert.ok(loadDurationMs(plan) < 60_000);
    assert.equal(effectiveSettings(plan).electionTimeoutMs, 300);
  }
});

test("a crash of a joining member cannot hit the old process, and no later replacement wipes its disk", () => {
  const plan = planOf(INSTRUMENTED, { kind: "crash", activity: "joining", crashesAtSites: 100 });
  const members = directedFaults(plan, INSTRUMENTED).map((directed) => {
    const [kill, replacement] = plan.faults.filter(({ phase }) => phase === directed.phase);
    const { member } = directed.fault;
    assert.deepEqual([kill?.fault, replacement?.fault["member"]], [{ kind: "kill", member }, member]);
    assert.ok(kill !== undefined && kill.atMs < directed.atMs && directed.atMs < kill.atMs + kill.durationMs);
    return member;
  });
  assert.deepEqual(members.sort(), ["n1", "n2", "n3"]);
});

test("a build without small segments gets a load that fills a large one", () => {
  const goal = { kind: "crash", activity: "new WAL segment" } as const;
  assert.equal(planOf(INSTRUMENTED, goal).env?.["FAULTLINE_WAL_SEGMENT_BYTES"], 8192);
  const { keys, phases } = planOf(searchSpaceFor("etcd@3.7.5"), goal);
  const { loop, durationMs } = phases[0] ?? assert.fail();
  assert.ok(loop.kind === "open" && (loop.ratePerSecond * Number(keys.valueBytes) * durationMs) / 1000 > 70e6);
});

test("a hunt lists only pairs that can meet, and a sample of them can be drawn", () => {
  const pairs = possiblePairs(INSTRUMENTED);
  const keys = pairs.map(pairKey);
  for (const key of ["compaction during compaction", "operation remove during full disk", "start during learner"])
    assert.ok(keys.includes(key), key);
  const impossible = [
    "start during compaction",
    "receiving a snapshot during exceeded quota",
    "sending a snapshot during sending a snapshot",
  ];
  for (const key of impossible) assert.ok(!keys.includes(key), key);
  for (const [seed, pair] of pairs.entries())
    if (seed % 11 === 0) planOf(INSTRUMENTED, { kind: "pair", ...pair }, seed);
});

test("the first of two activities is held open on the member of the second", () => {
  const holds = [1, 2, 3, 4, 5, 6].map((seed) => {
    const plan = planOf(INSTRUMENTED, { kind: "pair", first: "defragmentation", second: "receiving a snapshot" }, seed);
    const cause = plan.faults.find(({ until }) => until === "needs-snapshot");
    const [hold] = directedFaults(plan, INSTRUMENTED);
    assert.ok(hasFault(plan, "defragment"));
    assert.deepEqual([hold?.after, hold?.fault["member"]], [cause?.name, cause?.fault["isolate"]]);
    return hold?.fault.kind;
  });
  assert.deepEqual([...new Set(holds)].sort(), ["disk", "pause-at-lock"]);
});

test("a start is held from before the kill, and waits for a snapshot that is to meet it", () => {
  const plan = planOf(TS, { kind: "pair", first: "start", second: "receiving a snapshot" });
  const [cause, kill] = plan.faults;
  const [hold] = directedFaults(plan, TS);
  assert.deepEqual([cause?.until, kill?.fault.kind, kill?.after], ["needs-snapshot", "kill", cause?.name]);
  assert.deepEqual([hold?.after, hold?.atMs, hold?.durationMs], [undefined, 0, plan.phases[0]?.durationMs]);
});

test("a state and an activity that both take a member out leave a quorum", () => {
  const plan = planOf(TS, { kind: "pair", first: "member down", second: "start" });
  const [down, restart] = plan.faults;
  assert.equal(plan.members, 5);
  assert.notEqual(down?.fault["member"], restart?.fault["member"]);
});

test("an availability plan excuses no overload, and goes on beyond both recovery times", () => {
  for (let seed = 0; seed < 30; seed++) {
    const plan = planOf(TS, { kind: "availability" }, seed);
    const { electionTimeoutMs } = effectiveSettings(plan);
    const { atMs, durationMs } = plan.faults[0] ?? assert.fail();
    assert.ok(electionTimeoutMs <= 500 && plan.clients.mayOverload !== true);
    assert.ok(BUILT_IN.workloads.every((kind) => settingsOf(plan, kind) === null));
    assert.ok(!hasFault(plan, "clock") && (plan.clients.users ?? 0) === 0);
    assert.ok(plan.faults.every(({ fault }) => fault.kind !== "disk" || fault["member"] === "follower"));
    assert.ok(durationMs >= 10_000 + 4 * electionTimeoutMs);
    assert.ok((plan.phases[0]?.durationMs ?? 0) > atMs + durationMs + 10 * electionTimeoutMs);
  }
});

test("a build with the race detector, whose timeouts prove nothing, gets no availability plan", () => {
  const space = searchSpaceFor("etcd@3.7.5+race");
  const kinds = new Set(Array.from({ length: 100 }, (_, seed) => goalOf(seed, space).kind));
  assert.deepEqual([...kinds].sort(), ["crash", "pair", "swarm"]);
});

test("most seeds keep a swarm plan", () => {
  const kinds = Array.from({ length: 400 }, (_, seed) => goalOf(seed, TS).kind);
  assert.equal(new Set(kinds).size, 4);
  assert.ok(kinds.filter((kind) => kind === "swarm").length > 200);
  assert.deepEqual(kinds.slice(1, 4), ["swarm", "swarm", "swarm"], "the hunts in containers and pods use these seeds");
});

test("scenarios leave out the triggers of a checkout's known bugs", () => {
  const { release: _, ...checkout } = buildOf("etcd@3.4.23");
  const space = searchSpaceFor("etcd@3.4.23", {
    builds: { initial: checkout, others: new Map() },
    includeKnownBugs: false,
  });
  for (const [seed, activity] of activitiesOf(space).entries()) {
    const plan = planOf(space, { kind: "crash", activity }, seed);
    assert.doesNotMatch(JSON.stringify([plan.phases, plan.faults]), /rewrite|look-back|needs-snapshot|"grow"/);
  }
});
