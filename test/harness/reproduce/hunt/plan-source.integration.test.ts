/** How a hunt sets up its servers, names the states of a run, and prefers the plans that reached new ones. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import type { LaunchedTarget, Plan } from "../../../../src/harness/model/plan.ts";
import { parsePlan, planText } from "../../../../src/harness/plan/plan.ts";
import { readLaunchedTarget } from "../../../../src/harness/plan/target.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { PlanGenerator } from "../../../../src/harness/reproduce/hunt/plan-source.ts";
import { randomKinds } from "../../../../src/harness/reproduce/hunt/random-plan.ts";
import { reachedBy } from "../../../../src/harness/reproduce/hunt/states.ts";
import { refuseSetup, refuseTargets } from "../../../../src/harness/run/extra-targets.ts";
import { loadPlanText } from "../../../../src/harness/run/plan-file.ts";
import { buildOf } from "../../cluster/programs.ts";

const KINDS = randomKinds(BUILT_IN);
const WITH_POINTS = "etcd@3.7.5+failpoints";

function sourceOf(target: string, upgradeTo?: string): PlanGenerator {
  const builds = { initial: buildOf(target), others: new Map() };
  const other = upgradeTo === undefined ? undefined : { target: upgradeTo, build: buildOf(upgradeTo) };
  return new PlanGenerator(
    { progress: false, starts: false, locks: false, operations: [], builds, other },
    KINDS,
    BUILT_IN,
  );
}

/** The first random plans for a target. Each must be accepted for it, and be repeatable without consent. */
async function plansOf(text: string, upgradeTo?: string): Promise<readonly Plan[]> {
  const source = sourceOf(text, upgradeTo);
  const target: LaunchedTarget = readLaunchedTarget(text, BUILT_IN.targets, "test");
  const plans = Array.from({ length: 10 }, (_, seed) => ({ ...source.next(0, seed), target }));
  for (const plan of plans) {
    refuseTargets(plan, BUILT_IN, target);
    refuseSetup(plan, BUILT_IN, target);
    assert.deepEqual((await loadPlanText(planText(plan, BUILT_IN), "saved", ".", {})).plan, plan);
  }
  return plans;
}

const has = (kind: string) => (plan: Plan) => plan.faults.some(({ fault }) => fault.kind === kind);

test("Go etcd runs with its assertions, and with the flags, failpoints and TLS that its build has", async () => {
  const [newest, oldest] = [await plansOf(WITH_POINTS), await plansOf("etcd@3.4.23")];
  assert.ok(newest.every(({ env }) => env?.["ETCD_VERIFY"] === "all"));
  const hasNewFlag = ({ flags = {} }: Plan): boolean => "compaction-batch-limit" in flags;
  assert.deepEqual([newest.some(has("failpoint")), newest.some(hasNewFlag)], [true, true]);
  assert.deepEqual([oldest.some(has("failpoint")), oldest.some(hasNewFlag)], [false, false]);
  assert.deepEqual(new Set(newest.map(({ peerTls }) => peerTls)), new Set([true, undefined]));
  assert.deepEqual(
    newest.map(({ phases }) => phases),
    oldest.map(({ phases }) => phases),
  );
});

test("some plans upgrade to a second build, and use only what both builds have", async () => {
  const plans = await plansOf("etcd@3.6.4+failpoints", "etcd@3.5.16");
  const mixed = plans.filter(has("upgrade"));
  assert.ok(mixed.length > 0 && mixed.length < plans.length);
  assert.ok(mixed.every(({ flags = {} }) => !("snapshot-catchup-entries" in flags)));
});

const PARENT = parsePlan(
  `{ name: p, phases: [{ name: steady, open: { ratePerSecond: 9 }, duration: 6s, mix: { put: 1 } }], faults: [
    { name: a, failpoint: { point: afterCommit }, phase: steady },
    { name: b, pause: { member: follower }, phase: steady, after: snapshot },
    { name: c, kill: { member: follower }, phase: steady }] }`,
  "p",
  () => 1,
  BUILT_IN,
);
const injected = (fault: string, member: string) =>
  ({ kind: "fault-injected", fault, members: [member], description: "" }) as const;
const EVENTS: readonly RunEvent[] = (
  [
    { kind: "leader", member: "n1", term: 2 },
    injected("a", "n1"),
    injected("c", "n3"),
    { kind: "snapshot-sent", member: "n1" },
    injected("b", "n2"),
    { kind: "fault-healed", fault: "a" },
    { kind: "leader", member: "n3", term: 3 },
    { kind: "fault-unproven", fault: "c", cause: "no-effect", reason: "" },
  ] as const
).map((event, atNs) => ({ ...event, atNs }));

test("states combine verified faults with roles, snapshots, elections and each other", () => {
  assert.deepEqual(
    [...reachedBy(PARENT, EVENTS).states],
    [
      "failpoint afterCommit (panic) on the leader",
      "snapshot during failpoint afterCommit (panic)",
      "pause on a follower",
      "pause during failpoint afterCommit (panic)",
      "leader-change during pause",
      "pause after snapshot",
    ],
  );
});

test("a plan that passed and reached new states gets a limited number of variants, and no other plan does", () => {
  const variantsAfter = (...passes: readonly boolean[]): readonly Plan[] => {
    const source = sourceOf(WITH_POINTS);
    for (const passed of passes) source.learn(PARENT, reachedBy(PARENT, EVENTS), passed);
    return Array.from({ length: 12 }, (_, i) => source.next(10 + i, i)).filter(({ name }) =>
      name.startsWith("variant-"),
    );
  };
  const variants = variantsAfter(true);
  assert.ok(variants.length > 0 && variants.length <= 4, String(variants.length));
  for (const variant of variants) {
    assert.deepEqual([variant.phases, variant.faults.slice(0, -1)], [PARENT.phases, PARENT.faults]);
    assert.deepEqual(
      parsePlan(planText(variant, BUILT_IN), "saved", () => -1, BUILT_IN),
      variant,
    );
  }
  assert.deepEqual(variantsAfter(true, true), variants);
  assert.deepEqual(variantsAfter(false), []);
});
