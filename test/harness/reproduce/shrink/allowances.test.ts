/** Shrinking a liveness failure tries no plan that demands more of the store than the original. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Plan } from "../../../../src/harness/model/plan.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { keepingAllowances } from "../../../../src/harness/reproduce/shrink/allowances.ts";
import { SEARCH, simulateShrinking } from "./simulated.ts";

const PLAN = `
name: lenient
clients: { deadline: 30s, mayOverload: true }
flags: { election-timeout: 5000, snapshot-count: 10 }
phases:
  - { name: rush, open: { ratePerSecond: 9000 }, duration: 5s, mix: { put: 1 } }
  - { name: ramp, open: { ratePerSecond: 0, to: 9000 }, duration: 5s, mix: { put: 1 } }
thresholds: [put.rush.errors < 90%, put.ramp.errors < 20%, put.ramp.p99 < 1s]
`;

test("what allows or avoids errors stays for as long as its phase does", async () => {
  const plan = parsePlan(PLAN, "lenient", () => 1, BUILT_IN);
  const { adjust, linesOf } = keepingAllowances({
    ...SEARCH,
    plan,
    check: null,
    seen: null,
    runsMax: 0,
    run: async () => null,
  });
  const hasRamp = ({ phases }: Plan): number => Number(phases.some(({ name }) => name === "ramp"));
  const { shrunk, tried } = await simulateShrinking(hasRamp, { plan, check: null, adjust, linesOf });
  assert.deepEqual(tried[0].thresholds, ["put.rush.errors < 90%", "put.ramp.errors < 20%"]);
  assert.ok(shrunk !== null);
  const { thresholds, clients, flags, phases } = shrunk.plan;
  assert.deepEqual(thresholds, ["put.ramp.errors < 20%"]);
  assert.deepEqual([clients.deadlineMs, clients.mayOverload, Object.keys(flags)], [30_000, true, ["election-timeout"]]);
  const [{ loop, durationMs }] = phases;
  assert.ok((loop.to / 2) * (durationMs / 1000) >= 30, "the ramp stays, and sends enough to be checked");
});
