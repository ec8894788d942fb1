/** Hunts try each site once with each fault that stops there, and remember that in their findings. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { SITES_MAX } from "../../../../../src/base/control-file.ts";
import { Prng } from "../../../../../src/base/prng.ts";
import type { RunEvent } from "../../../../../src/harness/model/events.ts";
import type { Plan } from "../../../../../src/harness/model/plan.ts";
import { settingsOf } from "../../../../../src/harness/plan/workloads.ts";
import { BUILT_IN } from "../../../../../src/harness/registry.ts";
import {
  HuntFeedback,
  readFindings,
  writeFindings,
} from "../../../../../src/harness/reproduce/hunt/feedback/findings.ts";
import { nextPlan } from "../../../../../src/harness/reproduce/hunt/feedback/next-plan.ts";
import {
  fileKillsOf,
  mergeSites,
  type RunSites,
  sitesOfRun,
  sweptActivityOf,
  sweptFaults,
} from "../../../../../src/harness/reproduce/hunt/feedback/site-sweep.ts";
import { SweepQueue } from "../../../../../src/harness/reproduce/hunt/feedback/sweep-queue.ts";
import type { CrashGoal } from "../../../../../src/harness/reproduce/hunt/generate/directed/crash-scenario.ts";
import { activityOf } from "../../../../../src/harness/reproduce/hunt/generate/directed/scenario.ts";
import { goalOf, SWARM } from "../../../../../src/harness/reproduce/hunt/generate/goal.ts";
import { directedPlan, randomPlan } from "../../../../../src/harness/reproduce/hunt/generate/random-plan.ts";
import type { SearchSpace } from "../../../../../src/harness/reproduce/hunt/generate/search-space.ts";
import { slowTest } from "../../../../support/effort.ts";
import { buildOf } from "../../../cluster/programs.ts";
import { temporaryDirectory } from "../../../cluster/support.ts";
import { searchSpaceFor } from "../generate/search-spaces.ts";

const TARGET = "etcd@3.7.5+instrumented";
const SPACE = searchSpaceFor(TARGET);
const SITES = ["a:1", "b:2", "c:3", "d:4", "e:5"];
const PLAN = {
  phases: [],
  faults: ["delay-locks", "kill-at-lock", "kill-at-lock", "pause-at-lock"].map((kind, i) => ({
    name: `f${i}`,
    fault: { kind, member: "leader" },
    phase: "steady",
    atMs: 0,
    durationMs: 1,
  })),
};

const acted = (fault: string, sites: readonly string[]) => ({ atNs: 0, kind: "lock-sites", fault, sites }) as const;

test("successive hunts stop once at every site with each kind, and then leave the plans alone", (t) => {
  const file = join(temporaryDirectory(t), "findings.json");
  const stops: string[] = [];
  for (let hunt = 0; hunt < 8; hunt++) {
    const feedback = new HuntFeedback(BUILT_IN, readFindings(file));
    const faults = sweptFaults(PLAN, feedback.stored, SPACE, new Prng(hunt));
    assert.equal(faults === null, hunt === 0 || hunt > SITES.length);
    const events = (faults ?? []).flatMap(({ name, fault }) => {
      const [site] = (fault["prefer"] ?? []) as string[];
      if (site === undefined) return [];
      stops.push(`${fault.kind} ${site}`);
      return acted(name, [site]);
    });
    feedback.addSites(
      sitesOfRun({ plan: PLAN, goal: { kind: "swarm" } }, [acted("f0", SITES), ...events], SPACE),
      true,
    );
    writeFindings(file, feedback.stored);
  }
  const expected = ["kill-at-lock", "pause-at-lock"].flatMap((kind) => SITES.map((site) => `${kind} ${site}`));
  assert.deepEqual(stops.sort(), expected);
});

/** A store in which the load reaches some sites, and two activities reach further ones. */
const OF_LOAD = ["before fdatasync wal.sync:1", "mvcc.Put:1"];
const OF_ACTIVITY: Readonly<Record<string, readonly string[]>> = {
  defragmentation: ["backend.defrag:9", ...[1, 2, 3, 4, 5].map((line) => `after rename backend.defrag:${line}`)],
  "receiving a snapshot": [1, 2].map((line) => `after create fileutil.Create:1 < snap.Save:${line}`),
};
/** Every survey of a start sees this site, but no crash reaches it. */
const ELUSIVE = "after remove snap.cleanup:1";

function eventsOf({ faults }: Pick<Plan, "faults">, space: SearchSpace): readonly RunEvent[] {
  return faults.flatMap((planned) => {
    const activity = activityOf(planned, space);
    if (activity === null) return [];
    const { name, fault } = planned;
    const reached = [...OF_LOAD, ...(OF_ACTIVITY[activity] ?? [])];
    if (fault.kind === "delay-locks") return acted(name, activity === "start" ? [...reached, ELUSIVE] : reached);
    const preferred = (fault["prefer"] ?? []) as string[];
    return acted(name, [reached.find((site) => preferred.some((start) => site.startsWith(start))) ?? "mvcc.Put:1"]);
  });
}

/** A queue whose turn it is, because the other plans have had an hour. */
function dueQueue(shard = 0): SweepQueue {
  const queue = new SweepQueue(shard);
  queue.start(SWARM, 0)(3_600_000);
  return queue;
}

/** Simulates the sweep until its queue is empty. `crashes` has each kill at a file site, in order. */
function sweepOn(space: SearchSpace) {
  const feedback = new HuntFeedback(BUILT_IN);
  const goals: string[] = [];
  const crashes: string[] = [];
  for (let seed = 0; ; seed++) {
    assert.ok(seed < 60, "the sweep ends");
    const prng = new Prng(seed);
    const goal = dueQueue().nextGoal(feedback.stored, space, prng);
    if (goal === null) break;
    const drawn = directedPlan(seed, "directed", space, goal) ?? assert.fail(goal.activity);
    const plan = { ...drawn, faults: sweptFaults(drawn, feedback.stored, space, prng) ?? drawn.faults };
    const sites = sitesOfRun({ plan, goal }, eventsOf(plan, space), space, feedback.stored);
    for (const [site, kinds] of Object.entries(sites.crashed))
      crashes.push(...kinds.map((kind) => `${kind} at ${site}`));
    feedback.addSites(sites, true);
    goals.push(`${goal.activity}: ${goal.crashesAtSites}`);
  }
  return { feedback, goals, crashes };
}

const untriedFiles = ({ fileSweeps }: HuntFeedback, kind: string): readonly string[] | undefined =>
  fileSweeps.find((progress) => progress.kind === kind)?.untried;

slowTest("the sweep learns each activity's file sites, kills and cuts the power at each, and then ends", (t) => {
  const { feedback, goals, crashes } = sweepOn(SPACE);
  assert.deepEqual(untriedFiles(feedback, "kill-at-lock"), [ELUSIVE]);
  assert.deepEqual(untriedFiles(feedback, "kill-at-lock with power loss"), [ELUSIVE]);
  assert.deepEqual(goals.slice(0, 13), [
    ...["start: 0", "start: 1", "start: 1"],
    ...["defragmentation: 0", "defragmentation: 5"],
    ...["taking a snapshot: 0", "new WAL segment: 0", "purging: 0"],
    ...["receiving a snapshot: 0", "receiving a snapshot: 1", "joining: 0"],
    ...["defragmentation: 5", "receiving a snapshot: 1"],
  ]);
  const calls = [5, 4, 3, 2, 1].map((line) => `after rename backend.defrag:${line}`);
  const [first, second] = OF_ACTIVITY["receiving a snapshot"] ?? [];
  const expected = [[...calls, first], [OF_LOAD[0]], [second]].flatMap((sites) =>
    ["kill-at-lock", "kill-at-lock with power loss"].flatMap((kind) => sites.map((site) => `${kind} at ${site}`)),
  );
  const withoutLine = (crash: string): string => crash.replace(/defrag:\d/, "defrag");
  assert.deepEqual(crashes.map(withoutLine), expected.map(withoutLine));
  assert.deepEqual(fileKillsOf(feedback.stored, ["start", "other"]), {
    firstTier: { tried: 6, known: 7 },
    all: { tried: 8, known: 9 },
    unsurveyed: ["other"],
  });
  assert.deepEqual(
    feedback.sweeps.map(({ kind }) => kind),
    ["kill-at-lock", "pause-at-lock"],
  );

  const file = join(temporaryDirectory(t), "findings.json");
  writeFindings(file, feedback.stored);
  assert.deepEqual(readFindings(file), feedback.stored);

  const hold = { ...PLAN.faults[3], name: "pause-at-lock-in-defragmentation-1" } as Plan["faults"][number];
  const [held] = sweptFaults({ faults: [hold] }, feedback.stored, SPACE, new Prng(1)) ?? [];
  assert.deepEqual(
    (held?.fault["prefer"] as string[] | undefined)?.toSorted(),
    OF_ACTIVITY["defragmentation"]?.toSorted(),
  );
});

slowTest("a host without power loss gets only kills, and a build without sites no sweep", () => {
  const builds = { initial: buildOf(TARGET), others: new Map(), whyNoDiskFault: () => "not root" };
  const { feedback, crashes } = sweepOn(searchSpaceFor(TARGET, { builds }));
  assert.deepEqual(untriedFiles(feedback, "kill-at-lock"), [ELUSIVE]);
  assert.ok(!crashes.some((crash) => crash.includes("power loss")));
  assert.equal(untriedFiles(feedback, "kill-at-lock with power loss"), undefined);
  assert.deepEqual(sweepOn(searchSpaceFor("etcd@3.7.5")).goals, []);
});

const DEFRAGMENTING = { kind: "crash", activity: "defragmentation", crashesAtSites: 2 } as const;

test("a crash at a file site counts only if the data then changed, and the run was conclusive", () => {
  const site = "after rename backend.defrag:1";
  const plan = directedPlan(1, "directed", SPACE, DEFRAGMENTING) ?? assert.fail();
  const crash = acted(plan.faults.find(({ fault }) => fault.kind === "kill-at-lock")?.name ?? "", [site]);
  const change = plan.faults.find(({ phase }) => phase === "changes-1")?.name ?? "";
  const unchanged = { atNs: 0, kind: "fault-unproven", fault: change, cause: "not-injected", reason: "" } as const;
  const untriedAfter = (sites: RunSites, isConclusive: boolean): readonly string[] | undefined => {
    const feedback = new HuntFeedback(BUILT_IN);
    feedback.addSites(sites, isConclusive);
    return untriedFiles(feedback, "kill-at-lock");
  };
  const run = { plan, goal: DEFRAGMENTING };
  const swarm = { plan: PLAN, goal: { kind: "swarm" } } as const;
  assert.deepEqual(untriedAfter(sitesOfRun(run, [crash], SPACE), true), []);
  assert.deepEqual(untriedAfter(sitesOfRun(run, [crash], SPACE), false), [site]);
  assert.deepEqual(untriedAfter(sitesOfRun(run, [crash, unchanged], SPACE), true), [site]);
  assert.deepEqual(untriedAfter(sitesOfRun(run, [crash, { atNs: 0, kind: "ended-early" }], SPACE), true), [site]);
  const panic = { atNs: 0, kind: "member-exited", member: "n2", crashed: true } as RunEvent;
  assert.deepEqual(untriedAfter(sitesOfRun(run, [crash, panic], SPACE), true), [site]);
  const own = { atNs: 0, kind: "fault-injected", fault: crash.fault, members: ["n2"], description: "" } as const;
  const next = { atNs: 0, kind: "phase-started", phase: "changes-1" } as const;
  assert.deepEqual(untriedAfter(sitesOfRun(run, [own, crash, panic], SPACE), true), [], "it failed to restart");
  assert.deepEqual(untriedAfter(sitesOfRun(run, [own, crash, next, panic], SPACE), true), [site]);
  assert.deepEqual(untriedAfter(sitesOfRun(swarm, [acted("f1", [site])], SPACE), true), [site]);
});

test("an activity's own calls come before a commit with many callers, which could otherwise win every race", () => {
  const commits = Array.from({ length: 40 }, (_, line) => `after fdatasync bbolt.fdatasync:9 < mvcc.Put:${line}`);
  const [before, after] = ["before", "after"].map((timing) => `${timing} rename backend.defrag:1`);
  const sites = [before, after, ...commits];
  const feedback = new HuntFeedback(BUILT_IN);
  const survey = { activity: "defragmentation", sites };
  const seen = Object.fromEntries(sites.map((site) => [site, []]));
  feedback.addSites({ acted: seen, crashed: {}, survey }, true);
  const plan = directedPlan(1, "directed", SPACE, DEFRAGMENTING) ?? assert.fail();
  const kills = sweptFaults(plan, feedback.stored, SPACE, new Prng(1))?.filter(({ fault }) => "prefer" in fault);
  assert.deepEqual(
    kills?.map(({ fault }) => [fault["prefer"], fault["powerLoss"]]),
    [
      [[after], undefined],
      [[before], undefined],
    ],
  );

  const missed = { acted: seen, crashed: {}, survey: { ...survey, awaited: [before, after], missesIfFruitless: 2 } };
  feedback.addSites(missed, true);
  const later = sweptFaults(plan, feedback.stored, SPACE, new Prng(1))?.find(({ fault }) => "prefer" in fault);
  assert.match(`${later?.fault["prefer"]}`, /^after fdatasync/, "sites that are out of reach give way");
});

test("only the sweep's plans survey an activity, and they all have the same flags and workloads", () => {
  const setups = [1, 2, 3, 4].map((seed) => {
    const plan = directedPlan(seed, "directed", SPACE, DEFRAGMENTING) ?? assert.fail();
    return JSON.stringify([plan.flags, BUILT_IN.workloads.map((kind) => settingsOf(plan, kind) !== null)]);
  });
  assert.equal(new Set(setups).size, 1);

  const drawn = { kind: "crash", activity: "defragmentation" } as const;
  const feedback = new HuntFeedback(BUILT_IN);
  const run = (goal: CrashGoal): void => {
    const plan = directedPlan(1, "directed", SPACE, goal) ?? assert.fail();
    feedback.addSites(sitesOfRun({ plan, goal }, eventsOf(plan, SPACE), SPACE), true);
  };
  run(drawn);
  assert.equal(feedback.stored.surveys, undefined);
  run(DEFRAGMENTING);
  assert.equal(feedback.stored.surveys?.activities["defragmentation"]?.surveys, 1);
});

test("the other plans keep half of the time, however much longer than planned the sweep's take", () => {
  const queue = new SweepQueue();
  const spentMs = { sweep: 0, others: 0 };
  for (let seed = 0; seed < 100; seed++) {
    const goal = queue.nextGoal({}, SPACE, new Prng(seed)) ?? SWARM;
    const [kind, tookMs] =
      sweptActivityOf(goal) === null ? (["others", 10_000] as const) : (["sweep", 90_000] as const);
    queue.start(goal, 5000)(tookMs);
    spentMs[kind] += tookMs;
  }
  assert.deepEqual(spentMs, { sweep: 900_000, others: 900_000 });
});

test("plans and shards that run side by side sweep different activities", () => {
  const queue = dueQueue();
  const next = (one: SweepQueue): CrashGoal => one.nextGoal({}, SPACE, new Prng(1)) ?? assert.fail();
  const end = queue.start(next(queue), 1000);
  assert.equal(next(queue).activity, "defragmentation");
  end(1000);
  assert.deepEqual([next(queue).activity, next(dueQueue(1)).activity], ["start", "defragmentation"]);
});

test("neither repeated surveys nor the same crashes in eight shards count as misses", () => {
  const merged = new HuntFeedback(BUILT_IN);
  for (const crashesAtSites of [0, 0, 2]) {
    const goal = { ...DEFRAGMENTING, crashesAtSites };
    const drawn = directedPlan(1, "directed", SPACE, goal) ?? assert.fail();
    const plan = { ...drawn, faults: sweptFaults(drawn, merged.stored, SPACE, new Prng(1)) ?? drawn.faults };
    const sites = sitesOfRun({ plan, goal }, eventsOf(plan, SPACE), SPACE, merged.stored);
    for (let shard = 0; shard < 8; shard++) merged.addSites(sites, true);
    assert.equal(merged.stored.surveys?.activities["defragmentation"]?.misses, 0);
  }
  assert.deepEqual(dueQueue(1).nextGoal(merged.stored, SPACE, new Prng(1)), { ...DEFRAGMENTING, crashesAtSites: 3 });
});

slowTest("the first plan of a hunt is its seed's own, so that the seed repeats a finding", () => {
  for (let seed = 0; seed < 30; seed++) {
    const { plan } = nextPlan(seed, SPACE, new HuntFeedback(BUILT_IN), new SweepQueue());
    assert.deepEqual(plan, randomPlan(seed, `drawn-${seed}`, SPACE));
  }
});

/** Findings with a survey, in the format of 0.5.0. Never regenerate it. */
const SURVEYED =
  '{"format":1,"runs":2,"ingredients":{},"failures":{},"lockSites":{"after create a.b:1":["kill-at-lock"],"after rename a.b:2":["delay-locks"]},"surveys":{"activities":{"start":{"surveys":2,"misses":1}},"sites":{"after create a.b:1":{"start":1},"after rename a.b:2":{"start":1}}}}';

test("the queue continues the sweep of an earlier release", (t) => {
  const file = join(temporaryDirectory(t), "findings.json");
  writeFileSync(file, SURVEYED);
  const { plan } = nextPlan(636, SPACE, new HuntFeedback(BUILT_IN, readFindings(file)), dueQueue());
  assert.deepEqual(
    plan.faults.flatMap(({ fault }) => fault["prefer"] ?? []),
    ["after rename a.b:2"],
  );
});

test("the sweep takes the place of no availability plan", () => {
  const seeds = Array.from({ length: 150 }, (_, seed) => seed);
  const goals = seeds
    .filter((seed) => goalOf(seed, SPACE).kind === "availability")
    .map((seed) => nextPlan(seed, SPACE, new HuntFeedback(BUILT_IN), dueQueue()).goal.kind);
  assert.deepEqual([...new Set(goals)], ["availability"]);
});

test("after many surveys, the sites of another build soon take the place of the old ones", () => {
  const feedback = new HuntFeedback(BUILT_IN);
  const plan = directedPlan(1, "directed", SPACE, DEFRAGMENTING) ?? assert.fail();
  const { name } = plan.faults.findLast(({ fault }) => fault.kind === "delay-locks") ?? assert.fail();
  const survey = (site: string): void => {
    feedback.addSites(sitesOfRun({ plan, goal: DEFRAGMENTING }, [acted(name, [site])], SPACE, feedback.stored), true);
  };
  const misses = (): number | undefined => feedback.stored.surveys?.activities["defragmentation"]?.misses;
  for (let i = 0; i < 30; i++) survey("after rename backend.defrag:1");
  assert.equal(misses(), 29);
  survey("after rename backend.defrag:2");
  assert.equal(misses(), 0);
  for (let i = 0; i < 3; i++) survey("after rename backend.defrag:2");
  assert.deepEqual(Object.keys(feedback.stored.surveys?.sites ?? {}), ["after rename backend.defrag:2"]);
});

test("a survey is no feature of a plan, and file sites do not crowd out the lock sites of a swarm plan", () => {
  const feedback = new HuntFeedback(BUILT_IN);
  feedback.add(directedPlan(1, "directed", SPACE, DEFRAGMENTING) ?? assert.fail(), []);
  assert.equal(feedback.stored.ingredients["fault kill-at-lock"], 1);
  assert.equal(feedback.stored.ingredients["fault delay-locks"], undefined);

  const files = Array.from({ length: 50 }, (_, line) => `after rename wal.cut:${line}${" < wal.Save:1".repeat(40)}`);
  const lockSites = Object.fromEntries([...files, ...SITES].map((site) => [site, []]));
  const lists = sweptFaults(PLAN, { lockSites }, SPACE, new Prng(1))?.map(({ fault }) => fault["prefer"] as string[]);
  const [, first = [], second = [], pause = []] = lists ?? [];
  assert.deepEqual([[...first, ...second].sort(), pause.slice(0, SITES.length).sort()], [SITES, SITES]);
  assert.ok(pause.length > SITES.length);
});

test("the earlier name of a lock's wrapper gives way to those with its callers", () => {
  const merged = mergeSites({ "tx.lock:1": ["x"], "b:2": ["x"] }, { "tx.lock:1 < b:3": ["y"] });
  assert.deepEqual(merged, { "b:2": ["x"], "tx.lock:1 < b:3": ["y"] });
});

test("at the limit, the site that was not seen for longest is forgotten", () => {
  const full = Object.fromEntries(Array.from({ length: SITES_MAX }, (_, i) => [`f:${i}`, ["x"]]));
  const merged = mergeSites(full, { "f:0": ["y"], "new:1": ["y"] });
  assert.deepEqual([merged["f:0"], merged["f:1"], merged["new:1"]], [["x", "y"], undefined, ["y"]]);
});
