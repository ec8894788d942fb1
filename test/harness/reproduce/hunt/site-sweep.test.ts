/** Hunts try each site once with each fault that stops there, and remember that in their findings. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { SITES_MAX } from "../../../../src/base/control-file.ts";
import { Prng } from "../../../../src/base/prng.ts";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import type { Plan } from "../../../../src/harness/model/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { HuntMemory, readFindings, writeFindings } from "../../../../src/harness/reproduce/hunt/findings.ts";
import type { Ground } from "../../../../src/harness/reproduce/hunt/ground.ts";
import { aimedPlan } from "../../../../src/harness/reproduce/hunt/random-plan.ts";
import { activityOf } from "../../../../src/harness/reproduce/hunt/scenario.ts";
import { mergeSites, sitesOfRun, sweepAim, sweptFaults } from "../../../../src/harness/reproduce/hunt/site-sweep.ts";
import { buildOf } from "../../cluster/programs.ts";
import { temporaryDirectory } from "../../cluster/support.ts";
import { groundFor } from "./grounds.ts";

const TARGET = "etcd@3.7.5+instrumented";
const GROUND = groundFor(TARGET);
const SITES = ["a:1", "b:2", "c:3", "d:4", "e:5"];
const PLAN = {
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
    const findings = new HuntMemory(BUILT_IN, readFindings(file));
    const faults = sweptFaults(PLAN, findings.stored, GROUND, new Prng(hunt));
    assert.equal(faults === null, hunt === 0 || hunt > SITES.length);
    const events = (faults ?? []).flatMap(({ name, fault }) => {
      const [site] = (fault["prefer"] ?? []) as string[];
      if (site === undefined) return [];
      stops.push(`${fault.kind} ${site}`);
      return acted(name, [site]);
    });
    findings.addSites(sitesOfRun({ plan: PLAN, aim: { kind: "swarm" } }, [acted("f0", SITES), ...events], GROUND));
    writeFindings(file, findings.stored);
  }
  const expected = ["kill-at-lock", "pause-at-lock"].flatMap((kind) => SITES.map((site) => `${kind} ${site}`));
  assert.deepEqual(stops.sort(), expected);
});

/** A store in which the load reaches some sites, and two activities reach further ones. */
const OF_LOAD = ["before fdatasync wal.sync:1", "mvcc.Put:1"];
const OF_ACTIVITY: Readonly<Record<string, readonly string[]>> = {
  defragmentation: ["backend.defrag:9", ...[1, 2, 3, 4, 5].map((line) => `after rename backend.defrag:${line}`)],
  "receiving a snapshot": [1, 2].map((line) => `before fsync fileutil.Fsync:1 < snap.Save:${line}`),
};
/** Every survey of a start sees this site, but no crash reaches it. */
const ELUSIVE = "after remove snap.cleanup:1";

function eventsOf({ faults }: Pick<Plan, "faults">, ground: Ground): readonly RunEvent[] {
  return faults.flatMap((planned) => {
    const activity = activityOf(planned, ground);
    if (activity === null) return [];
    const { name, fault } = planned;
    const reached = [...OF_LOAD, ...(OF_ACTIVITY[activity] ?? [])];
    if (fault.kind === "delay-locks") return acted(name, activity === "start" ? [...reached, ELUSIVE] : reached);
    const preferred = (fault["prefer"] ?? []) as string[];
    return acted(name, [reached.find((site) => preferred.includes(site)) ?? "mvcc.Put:1"]);
  });
}

/** Simulates the sweep's part of 300 plans. `crashes` has each kill at a file site, in order. */
function sweepOn(ground: Ground) {
  const findings = new HuntMemory(BUILT_IN);
  const seeds: number[] = [];
  const crashes: string[] = [];
  for (let seed = 0; seed < 300; seed++) {
    const prng = new Prng(seed);
    const aim = sweepAim(findings.stored, ground, prng);
    if (aim === null) continue;
    const drawn = aimedPlan(seed, "aimed", ground, aim) ?? assert.fail(aim.activity);
    const plan = { faults: sweptFaults(drawn, findings.stored, ground, prng) ?? drawn.faults };
    const sites = sitesOfRun({ plan, aim }, eventsOf(plan, ground), ground);
    for (const [site, kinds] of Object.entries(sites.acted)) crashes.push(...kinds.map((kind) => `${kind} at ${site}`));
    findings.addSites(sites);
    seeds.push(seed);
  }
  return { findings, seeds, crashes };
}

const untriedFiles = ({ sweeps }: HuntMemory, kind: string): readonly string[] | undefined =>
  sweeps.find((progress) => progress.isOfFiles && progress.kind === kind)?.untried;

test("the sweep learns each activity's file sites, kills and then cuts the power at each, and then ends", (t) => {
  const { findings, seeds, crashes } = sweepOn(GROUND);
  assert.deepEqual(untriedFiles(findings, "kill-at-lock"), [ELUSIVE]);
  assert.deepEqual(untriedFiles(findings, "kill-at-lock with power loss"), [ELUSIVE]);
  for (const site of OF_ACTIVITY["receiving a snapshot"] ?? [])
    assert.ok(crashes.indexOf(`kill-at-lock at ${site}`) < crashes.indexOf(`kill-at-lock with power loss at ${site}`));
  assert.ok(seeds.filter((seed) => seed < 50).length <= 20, "most plans are left for other faults");
  assert.deepEqual(
    seeds.filter((seed) => seed >= 250),
    [],
  );

  const file = join(temporaryDirectory(t), "findings.json");
  writeFindings(file, findings.stored);
  assert.deepEqual(readFindings(file), findings.stored);

  const hold = { ...PLAN.faults[3], name: "pause-at-lock-in-defragmentation-1" } as Plan["faults"][number];
  const [held] = sweptFaults({ faults: [hold] }, findings.stored, GROUND, new Prng(1)) ?? [];
  assert.deepEqual(
    (held?.fault["prefer"] as string[] | undefined)?.toSorted(),
    OF_ACTIVITY["defragmentation"]?.toSorted(),
  );
});

test("a host without power loss gets only kills, and a build without sites no sweep", () => {
  const builds = { initial: buildOf(TARGET), others: new Map(), whyNoDiskFault: () => "not root" };
  const { findings, crashes } = sweepOn(groundFor(TARGET, { builds }));
  assert.deepEqual(untriedFiles(findings, "kill-at-lock"), [ELUSIVE]);
  assert.ok(!crashes.some((crash) => crash.includes("power loss")));
  assert.deepEqual(sweepOn(groundFor("etcd@3.7.5")).seeds, []);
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
