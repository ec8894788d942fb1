/** Tests what `shrink` must leave in a plan. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import {
  simplificationsOf,
  simplified,
  withOnlyCheck,
} from "../../../../src/harness/reproduce/shrink/simplifications.ts";

const PLAN = "name: p\nphases: [{ name: p, open: { ratePerSecond: 1 }, duration: 9s, mix: { put: 1 } }]";
const read = (text: string) => parsePlan(text, "p", () => 1, BUILT_IN);

test("a plan keeps mayOverload while it may follow a liveness failure", () => {
  const defaults = read(PLAN);
  const clientsFor = (check: string | null) => {
    const plan = withOnlyCheck(read(`${PLAN}\nclients: { mayOverload: true, deadline: 50ms }`), check);
    return simplified(plan, simplificationsOf(plan, { defaults, workloads: [] })).clients;
  };
  assert.deepEqual(clientsFor(null), { ...defaults.clients, mayOverload: true });
  assert.deepEqual(clientsFor("linearizable"), defaults.clients);
});
