/** Random plans are valid, cover every feature of a plan, and avoid a target's known bugs. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import { hasStep } from "../../../../src/harness/load/api/plan.ts";
import { WORKLOAD_KINDS } from "../../../../src/harness/load/catalogue.ts";
import { API } from "../../../../src/harness/load/kinds/api.ts";
import { LEASES } from "../../../../src/harness/load/kinds/leases.ts";
import { LOCKS } from "../../../../src/harness/load/kinds/locks.ts";
import { OPERATION_CLASSES } from "../../../../src/harness/model/operations.ts";
import type { Plan } from "../../../../src/harness/model/plan.ts";
import { settingsOf } from "../../../../src/harness/plan/workloads.ts";
import { withPlugin } from "../../../../src/harness/plugins/plugin.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { type Avoided, randomKinds, randomPlan } from "../../../../src/harness/reproduce/hunt/random-plan.ts";
import { CHECK_NAMES } from "../../checks/check-one.ts";

const KINDS = randomKinds(BUILT_IN);

function planOfSeed(
  seed: number,
  avoided: Avoided = { progress: false, starts: false, locks: false, operations: [] },
): Plan {
  return randomPlan(seed, `drawn-${seed}`, avoided, KINDS, BUILT_IN);
}

test("random plans are valid, deterministic, and together use every feature", () => {
  const plans = Array.from({ length: 400 }, (_, seed) => planOfSeed(seed));
  assert.deepEqual(planOfSeed(17), plans[17]);
  const some = (what: string, holds: (plan: Plan) => boolean): void => assert.ok(plans.some(holds), what);
  for (const members of [1, 3, 5]) some(`${members} members`, (plan) => plan.members === members);
  // Go etcd 3.6 and later have no v2 API.
  assert.ok(plans.every((plan) => plan["v2"] === null));
  for (const check of CHECK_NAMES)
    if (!["v2", "recipes"].includes(check)) some(check, (plan) => plan.checks.includes(check));
  for (const one of OPERATION_CLASSES) some(one, ({ phases }) => phases.some(({ mix }) => (mix[one] ?? 0) > 0));
  for (const kind of KINDS.faults)
    some(kind.name, ({ faults }) => faults.some(({ fault }) => fault.kind === kind.name));
  for (const kind of WORKLOAD_KINDS)
    if (!["v2", "recipes"].includes(kind.name)) some(kind.name, (plan) => settingsOf(plan, kind) !== null);
  some("leases that are replaced", (plan) => settingsOf(plan, LEASES)?.replaceEveryMs !== undefined);
  some("values of several sizes", ({ keys }) => typeof keys.valueBytes !== "number");
  for (const ask of ["leader", "follower"]) some(ask, ({ phases }) => phases.some((phase) => phase.ask === ask));
  some("steps", ({ phases }) => phases.some(({ loop }) => loop.kind === "open" && loop.steps !== undefined));
  for (const start of ["next", "oldest", 100])
    some(`watches from ${start}`, ({ clients }) => clients.watchAgainEveryMs !== null && clients.watchFrom === start);
  some("progress", ({ clients }) => clients.progressEveryMs !== null);
});

test("features that trigger a target's known bugs are avoided", () => {
  for (let seed = 0; seed < 50; seed++) {
    const plan = planOfSeed(seed, { progress: true, starts: true, locks: true, operations: ["look-back"] });
    const { clients, phases } = plan;
    assert.equal(settingsOf(plan, LOCKS), null);
    assert.equal(clients.progressEveryMs ?? null, null);
    assert.equal(clients.watchFrom ?? "next", "next");
    assert.equal(hasStep(settingsOf(plan, API)?.mix ?? {}, "watch-progress", "watch-past"), false);
    for (const { mix } of phases) assert.equal(mix["look-back"], undefined);
  }
});

test("a fault that triggers a target's known bug is avoided", () => {
  const avoided = { progress: false, starts: false, locks: false, operations: [], faults: ["grow"] };
  const plans = Array.from({ length: 400 }, (_, seed) => planOfSeed(seed, avoided));
  assert.ok(plans.every(({ faults }) => faults.every(({ fault }) => fault.kind !== "grow")));
});

test("plugins' faults and workloads are used, except those whose settings cannot be generated", () => {
  assert.deepEqual([KINDS.workloads, KINDS.notes], [[], []]);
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
  const plugin = {
    faults: [kind("hiccup", z.strictObject({})), kind("webhook", url)],
    workloads: [queue, kind("feed", url)],
  };
  const registry = { ...withPlugin(BUILT_IN, plugin, "plugin"), pluginFiles: ["/plugin.js"] };
  const kinds = randomKinds(registry);
  assert.deepEqual(
    kinds.notes.map((note) => note.split(":")[0]),
    ["the fault webhook is left out", "the workload feed is left out"],
  );
  const avoided = { progress: false, starts: false, locks: false, operations: [] };
  const plans = Array.from({ length: 150 }, (_, seed) => randomPlan(seed, "random", avoided, kinds, registry));
  assert.ok(plans.some(({ faults }) => faults.some(({ fault }) => fault.kind === "hiccup")));
  const queued = plans.filter((plan) => plan["queue"] !== null);
  assert.ok(queued.length > 0 && queued.length < plans.length);
  assert.ok(queued.every((plan) => plan.members > 1 && (plan["queue"] as { count: number }).count <= 100));
  assert.deepEqual(plans[0]?.plugins, ["/plugin.js"]);
});
