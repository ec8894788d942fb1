/** Random plans are valid for their target, dense, cover every feature of a plan, and avoid known bugs. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { z } from "zod";
import { API } from "../../../../../src/harness/load/kinds/api/kind.ts";
import { hasStep } from "../../../../../src/harness/load/kinds/api/plan.ts";
import { LEASES } from "../../../../../src/harness/load/kinds/leases/kind.ts";
import { CAMPAIGNS, LOCKS } from "../../../../../src/harness/load/kinds/locks/kind.ts";
import { OPERATION_CLASSES } from "../../../../../src/harness/model/operations.ts";
import type { Plan } from "../../../../../src/harness/model/plan.ts";
import { hasOperation } from "../../../../../src/harness/plan/checks.ts";
import { parsePlan, planText } from "../../../../../src/harness/plan/plan.ts";
import type { Draw } from "../../../../../src/harness/plan/ranges.ts";
import { settingsOf } from "../../../../../src/harness/plan/workloads.ts";
import { PluginError } from "../../../../../src/harness/plugins/error.ts";
import { withPlugin } from "../../../../../src/harness/plugins/plugin.ts";
import { BUILT_IN } from "../../../../../src/harness/registry.ts";
import { HuntFeedback } from "../../../../../src/harness/reproduce/hunt/feedback/findings.ts";
import { nextPlan } from "../../../../../src/harness/reproduce/hunt/feedback/next-plan.ts";
import { SweepQueue } from "../../../../../src/harness/reproduce/hunt/feedback/sweep-queue.ts";
import { EMPTY_PLAN } from "../../../../../src/harness/reproduce/hunt/generate/search-space.ts";
import { isRepeatedBySeed } from "../../../../../src/harness/reproduce/hunt/hunt-target.ts";
import { refuseImpossible } from "../../../../../src/harness/run/launch/possible.ts";
import { loadPlanText } from "../../../../../src/harness/run/plan-file.ts";
import { temporaryFolder } from "../../../../support/resources.ts";
import { buildOf } from "../../../cluster/programs.ts";
import { UNORDERED } from "../../failures.ts";
import { hasFault, plansFor, searchSpaceFor, swarmPlansFor } from "./search-spaces.ts";

const TS_PLANS = swarmPlansFor("ts", 300);

test("swarm plans are deterministic and dense, and together use every feature", () => {
  const plans = TS_PLANS;
  assert.deepEqual(swarmPlansFor("ts", 3), plans.slice(0, 3));
  const some = (what: string, holds: (plan: Plan) => boolean): void => assert.ok(plans.some(holds), what);
  for (const members of [1, 3, 5]) some(`${members} members`, (plan) => plan.members === members);
  // Only redrawn plans have serializable ranges.
  for (const one of OPERATION_CLASSES.filter((name) => name !== "range-serializable"))
    some(one, (plan) => hasOperation(plan, one));
  const { faults, workloads, notes } = searchSpaceFor("ts");
  assert.deepEqual(notes, []);
  for (const { name } of workloads) some(name, (plan) => plan[name] !== null);
  for (const name of ["admin", "pause", "grow", "failpoint", "disk"]) some(name, (plan) => hasFault(plan, name));
  assert.ok(!faults.some(({ name }) => name === "nemesis"));
  some("until", (plan) => plan.faults.some(({ until }) => until === "leader-change"));
  some("after", (plan) => plan.faults.some(({ after }) => after === "snapshot"));
  some("on the member of a trigger", (plan) =>
    plan.faults.some(({ after, fault }) => after === "member-added" && fault.member === "trigger"),
  );
  some("cancel", ({ clients }) => clients.cancel !== undefined);
  some("many clients", (plan) => (settingsOf(plan, LOCKS)?.clients ?? 0) > 900);
  some("many connections", ({ clients }) => clients.connectionsPerMember > 90);
  some("peer TLS", ({ peerTls }) => peerTls === true);
  assert.ok(plans.filter((plan) => plan.faults.length >= 3).length > 200);
  assert.ok(plans.every((plan) => !hasFault(plan, "corrupt") || plan.faults.length === 1));
});

test("a member that a fault leaves behind catches up under load, and background faults join any plan", () => {
  const plans = TS_PLANS.slice(0, 100);
  const catchesUp = plans.map((plan) => plan.faults.some(({ until }) => until === "needs-snapshot"));
  assert.ok(catchesUp.includes(true));
  assert.deepEqual(
    plans.map(({ phases }) => phases.at(-2)?.name),
    catchesUp.map((does) => (does ? "catch-up" : "steady")),
  );
  assert.ok(plans.filter((plan) => hasFault(plan, "admin")).length > 20);
});

test("a fault waits only for a trigger that another kind in its plan fires", () => {
  const faults = BUILT_IN.faults.filter(({ name }) => ["reconfigure", "grow", "move-leader", "kill"].includes(name));
  const causes = { "member-added": "reconfigure", "leader-change": "move-leader" };
  for (const plan of swarmPlansFor("ts", 80, { registry: { ...BUILT_IN, faults } }))
    for (const { after, fault } of plan.faults.filter(({ after }) => after !== undefined))
      assert.ok(hasFault(plan, causes[after]) && fault.kind !== causes[after], `${plan.name}: ${after}`);
});

test("a triggered fault does not count on voters that its cause removes", () => {
  const faults = BUILT_IN.faults.filter(({ name }) => ["reconfigure", "cut-link"].includes(name));
  const plans = swarmPlansFor("ts", 150, { registry: { ...BUILT_IN, faults } }).filter((plan) =>
    plan.faults.some(({ after, fault }) => after === "member-added" && fault.kind === "cut-link"),
  );
  assert.ok(plans.length > 0);
  for (const plan of plans) assert.doesNotMatch(JSON.stringify(plan.faults), /remove-(leader|follower)/);
});

test("each target accepts its plans, which can be repeated without consent", async () => {
  for (const target of [
    "etcd@3.5.0",
    "etcd@3.6.4+failpoints",
    "mutant:tiny-knobs",
    "kine",
    "kine-postgres",
    "grpc-proxy",
  ])
    for (const plan of plansFor(target, 12)) {
      refuseImpossible({ plan, registry: BUILT_IN });
      assert.deepEqual((await loadPlanText(planText(plan, BUILT_IN), "saved", ".", {})).plan, plan);
    }
  assert.ok(plansFor("kine", 30).every(({ clients }) => typeof clients.watchFrom !== "number"));
  assert.ok(plansFor("kine-postgres", 12).some(({ faults }) => faults.some(({ role }) => role !== undefined)));
});

test("plans send nothing that a store lacks, and spare a managed role", (t) => {
  const folder = temporaryFolder(t);
  const file = join(folder, "store.yaml");
  const roles = [
    { name: "bucket", managed: true, ready: "tcp", command: ["b", "{client}"] },
    { name: "cache", ready: "tcp", command: ["c", "{client}"] },
    { name: "server", command: ["s", "{client}", "{link.bucket}"], leader: { metric: "leads" } },
  ];
  for (const lacks of [
    ["txn.nested", "lock", "watch.progress-request", "watch.future", "watch.cancel", "maintenance", "compact"],
    ["put", "delete", "txn.delete", "lease", "watch"],
  ]) {
    writeFileSync(file, JSON.stringify({ name: "store", lacks, roles }));
    const plans = plansFor(file, 25);
    for (const plan of plans) refuseImpossible({ plan, registry: BUILT_IN });
    const hit = new Set(plans.flatMap(({ faults }) => faults.map(({ role }) => role ?? "server")));
    assert.deepEqual([...hit].sort(), ["cache", "server"]);
  }
});

test("members get the assertions, flags and seed that their build has", () => {
  const flagsOf = (target: string): string[] => plansFor(target, 10).flatMap(({ flags = {} }) => Object.keys(flags));
  assert.ok(flagsOf("etcd@3.4.23").includes("experimental-compaction-batch-limit"));
  assert.ok(!flagsOf("etcd@3.5.0").some((name) => /catchup|sleep-interval/.test(name)));
  assert.ok(!flagsOf("etcd@3.7.5").some((name) => name.startsWith("experimental-")));
  assert.deepEqual(plansFor("etcd@3.7.5", 1)[0]?.env, { ETCD_VERIFY: "all" });
  assert.deepEqual(plansFor("mutant:tiny-knobs", 2)[1]?.env, { FAULTLINE_KNOBS: 1 });
});

test("a plan with hundreds of leases has no assertions, unless the user's plan asks for them", () => {
  const plansWith = (text: string): readonly Plan[] => {
    const phases = "phases: [{ name: steady, open: { ratePerSecond: 50 }, duration: 30s, mix: { update: 1 } }]";
    const base = parsePlan(`name: base\ntarget: etcd@3.7.5\n${phases}\n${text}`, "base", () => 1, BUILT_IN);
    return plansFor("etcd@3.7.5", 12, { base });
  };
  const envsWith = (text: string): unknown[] => plansWith(text).map(({ env }) => env);
  const crowds = [
    "campaigns: { clients: 995 }",
    "locks: { clients: 6, names: 3, hold: 10ms, ttl: 30s }",
    "leases: { count: 341, abandon: 60, ttl: 30s, keepAliveEvery: 5s }",
    "recipes: { clients: 100 }\nleases: { count: 301, abandon: false, ttl: 30s, keepAliveEvery: 5s }",
    "locks: { clients: 100, ttl: 1s }\nleases: { count: 250, ttl: 30s, keepAliveEvery: 5s }",
  ];
  for (const crowd of crowds) assert.deepEqual(envsWith(crowd), Array(12).fill(undefined), crowd);
  assert.deepEqual(envsWith(`${crowds[0]}\nenv: { ETCD_VERIFY: lock }`), Array(12).fill({ ETCD_VERIFY: "lock" }));
  // Some of these plans draw further workloads, which take them past the limit.
  const atLimit = envsWith("leases: { count: 340, abandon: 60, ttl: 30s, keepAliveEvery: 5s }");
  assert.deepEqual(atLimit.find(Boolean), { ETCD_VERIFY: "all" });
  const apiServer = "kubernetes: { apiServers: 1, pageKeys: 9, keysPerLease: 1, listEvery: 50ms, compactEvery: 1s }";
  const updating = plansWith(apiServer).filter((plan) => hasOperation(plan, "update"));
  assert.deepEqual(new Set(updating.map(({ env }) => env)), new Set([undefined]));

  const plans = plansFor("etcd@3.7.5", 200);
  const isCrowded = (plan: Plan): boolean =>
    [LOCKS, CAMPAIGNS].some((kind) => (settingsOf(plan, kind)?.clients ?? 0) > 400);
  const hasAssertions = ({ env }: Plan): boolean => env?.["ETCD_VERIFY"] === "all";
  assert.ok(plans.some(isCrowded));
  assert.ok(!plans.filter(isCrowded).some(hasAssertions));
  assert.ok(plans.filter(hasAssertions).length >= 180);
});

test("some plans upgrade to a second build, and use only what both builds have", () => {
  const other = { target: "etcd@3.5.16", build: buildOf("etcd@3.5.16") };
  const plans = plansFor("etcd@3.6.4+failpoints", 20, { other });
  const mixed = plans.filter((plan) => hasFault(plan, "upgrade"));
  assert.ok(mixed.length > 0 && mixed.length < plans.length);
  assert.ok(mixed.every((plan) => !("snapshot-catchup-entries" in (plan.flags ?? {})) && !hasFault(plan, "failpoint")));
});

test("the triggers of a release's known bugs are drawn, but less often", () => {
  const faults = BUILT_IN.faults.filter(({ name }) => ["grow", "pause", "kill"].includes(name));
  const registry = { ...BUILT_IN, faults };
  const rarely = swarmPlansFor("etcd@3.4.23", 200, { registry, includeKnownBugs: false });
  const often = swarmPlansFor("etcd@3.4.23", 200, { registry });
  const triggers: readonly ((plan: Plan) => boolean)[] = [
    (plan) => plan["locks"] !== null,
    (plan) => plan.clients.progressEveryMs !== null,
    (plan) => plan.clients.watchFrom !== "next",
    (plan) => hasStep(settingsOf(plan, API)?.mix ?? {}, "watch-progress", "watch-past"),
    (plan) => hasOperation(plan, "look-back"),
    (plan) => hasOperation(plan, "rewrite"),
    (plan) => hasFault(plan, "grow"),
    (plan) => (settingsOf(plan, LEASES)?.ttlSeconds ?? 30) < 30,
    (plan) => plan.faults.some(({ until }) => until === "needs-snapshot"),
  ];
  for (const hasTrigger of triggers) {
    const count = rarely.filter(hasTrigger).length;
    assert.ok(count > 0 && count < often.filter(hasTrigger).length, `${count} plans: ${hasTrigger}`);
  }
  assert.ok(![...rarely, ...often].some((plan) => hasFault(plan, "corrupt")));
});

test("most plans with leases give them keys", () => {
  const leases = plansFor("ts", 100).flatMap((plan) => settingsOf(plan, LEASES) ?? []);
  const withKeys = leases.filter(({ attachKeys }) => attachKeys).length;
  assert.ok(withKeys > leases.length / 2 && withKeys < leases.length, `${withKeys} of ${leases.length}`);
});

test("a base plan keeps its cluster, workloads and duration", () => {
  const text = `{ name: mine, members: 2, flags: { snapshot-count: 77 }, clients: { deadline: 7s }, locks: { clients: 9 },
    phases: [{ name: p, open: { ratePerSecond: 9 }, duration: 20s, mix: { put: 1 } }], faults: [{ name: own, stop: { member: n1 }, phase: p }] }`;
  const base = parsePlan(text, "mine", () => 1, BUILT_IN);
  for (const plan of plansFor("ts", 15, { base })) {
    const { members, flags, clients, phases } = plan;
    assert.deepEqual(
      [members, flags?.["snapshot-count"], clients.deadlineMs, plan["locks"]],
      [2, 77, 7000, base["locks"]],
    );
    assert.ok(phases.some(({ durationMs }) => durationMs === 20_000));
    assert.ok(plan.faults.every(({ name }) => name !== "own"));
  }
});

test("the feature of a frequent failure is drawn less often, and the others are not", () => {
  const [space, findings] = [searchSpaceFor("ts"), new HuntFeedback(BUILT_IN)];
  const plans = Array.from({ length: 150 }, (_, seed) => {
    const { plan } = nextPlan(seed, space, findings, new SweepQueue());
    findings.add(plan, plan["compactions"] === null ? [] : [UNORDERED]);
    return plan;
  }).slice(30);
  const share = (name: string): number => plans.filter((plan) => plan[name] !== null).length / plans.length;
  assert.ok(share("compactions") > 0 && share("compactions") < 0.2, String(share("compactions")));
  assert.ok(share("leases") > 0.25, String(share("leases")));
  const withLists = plans.filter((plan) => hasOperation(plan, "range-serializable"));
  assert.notDeepEqual(withLists, []);
  for (const plan of withLists) {
    assert.deepEqual([isRepeatedBySeed(plan), plan.checks.includes("serializable")], [false, true]);
    assert.deepEqual(parsePlan(planText(plan, BUILT_IN), plan.name, () => 0, BUILT_IN).phases, plan.phases);
  }
});

test("plugins take part with their ranges or their schema, unless settings cannot be generated", () => {
  const unused = (): Promise<never> => Promise.reject(new Error("nothing runs here"));
  const kind = (name: string, settings: z.ZodType) => ({
    name,
    description: name,
    settings,
    inject: unused,
    open: unused,
  });
  const url = z.strictObject({ url: z.url() });
  const queue = {
    ...kind("queue", z.strictObject({ count: z.int().positive() })),
    validate: (_: unknown, { members }: Plan) => (members === 1 ? [{ path: ["queue"], message: "needs peers" }] : []),
  };
  const settings = (draw: Draw) => ({ url: `http://127.0.0.1/${draw.integer(10, 99)}` });
  const ranged = { ...kind("poke", url), ranges: { weight: 15, durationMs: [70, 80], settings } };
  const faults = [kind("hiccup", z.strictObject({})), kind("webhook", url), ranged];
  const registry = withPlugin(BUILT_IN, { faults, workloads: [queue, kind("feed", url)] }, "plugin");
  const left = searchSpaceFor("ts", { registry }).notes.map((note) => note.split(":")[0]);
  assert.deepEqual(left, ["the fault webhook is left out", "the workload feed is left out"]);
  const plans = plansFor("ts", 160, { registry });
  assert.ok(plans.some((plan) => hasFault(plan, "hiccup")));
  const pokes = plans.flatMap((plan) => plan.faults.filter(({ fault }) => fault.kind === "poke"));
  assert.ok(pokes.length > 100 && pokes.every(({ durationMs }) => durationMs >= 70 && durationMs <= 80));
  const queued = plans.filter((plan) => plan["queue"] !== null);
  assert.ok(queued.length > 0 && queued.every((plan) => plan.members > 1));
  const broken = { ...ranged, ranges: { weight: 50, settings: () => assert.fail("broken") } };
  assert.throws(
    () => plansFor("ts", 5, { registry: withPlugin(BUILT_IN, { faults: [broken] }, "plugin") }),
    PluginError,
  );
});

test("a hunt draws only the faults that the base plan's runtime and proxy can inject", () => {
  const impossible = ["power-loss", "corrupt", "disk", "packet-loss", "failpoint", "clock"];
  const base = parsePlan(EMPTY_PLAN, "base", () => 1, BUILT_IN, { set: ["runtime=docker", "proxy=toxiproxy"] });
  const faults = BUILT_IN.faults.filter(({ name }) => [...impossible, "kill"].includes(name));
  const plans = plansFor("ts", 20, { base, registry: { ...BUILT_IN, faults } });
  assert.deepEqual(new Set(plans.flatMap((plan) => plan.faults.map(({ fault }) => fault.kind))), new Set(["kill"]));
});

test("a hunt in containers needs no base plan to draw only what they can do", () => {
  const impossible = ["power-loss", "corrupt", "failpoint", "clock"];
  for (const { runtime, peerTls, faults } of plansFor("ts", 40, { runtime: "docker" })) {
    assert.equal(runtime, "docker");
    assert.notEqual(peerTls, true);
    for (const { fault } of faults) assert.ok(!impossible.includes(fault.kind), fault.kind);
  }
});
