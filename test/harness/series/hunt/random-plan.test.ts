/** Drawn plans are plans, and between them they have everything that a plan can ask for. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { stringify } from "yaml";
import { Prng } from "../../../../src/base/prng.ts";
import { CHECK_NAMES } from "../../../../src/harness/checks/catalogue.ts";
import { WORKLOAD_KINDS } from "../../../../src/harness/load/catalogue.ts";
import { LEASES } from "../../../../src/harness/load/kinds/leases.ts";
import { LOCKS } from "../../../../src/harness/load/kinds/locks.ts";
import { OPERATION_CLASSES } from "../../../../src/harness/model/operations.ts";
import type { Plan } from "../../../../src/harness/model/plan.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { settingsOf } from "../../../../src/harness/plan/workloads.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { type Avoided, drawableFaults, drawPlan } from "../../../../src/harness/series/hunt/random-plan.ts";

function draw(seed: number, avoided: Avoided = { progress: false, starts: false, locks: false, operations: [] }): Plan {
  const written = stringify(drawPlan(new Prng(seed), `drawn-${seed}`, avoided, BUILT_IN));
  return parsePlan(written, "drawn.yaml", () => 1, BUILT_IN);
}

test("every drawn plan is taken, and the same seed draws the same", () => {
  const plans = Array.from({ length: 400 }, (_, seed) => draw(seed));
  assert.deepEqual(draw(17), plans[17]);
  const some = (what: string, holds: (plan: Plan) => boolean): void => assert.ok(plans.some(holds), what);
  for (const members of [1, 3, 5]) some(`${members} members`, (plan) => plan.members === members);
  for (const check of CHECK_NAMES) some(check, (plan) => plan.checks.includes(check));
  for (const one of OPERATION_CLASSES) some(one, ({ phases }) => phases.some(({ mix }) => (mix[one] ?? 0) > 0));
  for (const kind of drawableFaults(BUILT_IN))
    some(kind.name, ({ faults }) => faults.some(({ fault }) => fault.kind === kind.name));
  for (const kind of WORKLOAD_KINDS) some(kind.name, (plan) => settingsOf(plan, kind) !== null);
  some("leases that are replaced", (plan) => settingsOf(plan, LEASES)?.replaceEveryMs !== undefined);
  some("values of several sizes", ({ keys }) => typeof keys.valueBytes !== "number");
  for (const ask of ["leader", "follower"]) some(ask, ({ phases }) => phases.some((phase) => phase.ask === ask));
  some("steps", ({ phases }) => phases.some(({ loop }) => loop.kind === "open" && loop.steps !== undefined));
  for (const start of ["next", "oldest", 100])
    some(`watches from ${start}`, ({ clients }) => clients.watchAgainEveryMs !== null && clients.watchFrom === start);
  some("progress", ({ clients }) => clients.progressEveryMs !== null);
});

test("what a store is known to do wrong is not asked for", () => {
  for (let seed = 0; seed < 50; seed++) {
    const plan = draw(seed, { progress: true, starts: true, locks: true, operations: ["look-back"] });
    const { clients, phases } = plan;
    assert.equal(settingsOf(plan, LOCKS), null);
    assert.equal(clients.progressEveryMs ?? null, null);
    assert.equal(clients.watchFrom ?? "next", "next");
    for (const { mix } of phases) assert.equal(mix["look-back"], undefined);
  }
});

test("a fault that a store is known not to survive is not drawn", () => {
  const avoided = { progress: false, starts: false, locks: false, operations: [], faults: ["grow"] };
  const plans = Array.from({ length: 400 }, (_, seed) => draw(seed, avoided));
  assert.ok(plans.every(({ faults }) => faults.every(({ fault }) => fault.kind !== "grow")));
});
