/** Tests that a plugin's settings survive plan.json and plan.yaml, or are refused up front. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { duration } from "../../../src/harness/plan/duration.ts";
import { parsePlan, planText } from "../../../src/harness/plan/plan.ts";
import { withPlugin } from "../../../src/harness/plugins/plugin.ts";
import { BUILT_IN, type Registry } from "../../../src/harness/registry.ts";

type Role = "faults" | "workloads";
const ROLES: readonly Role[] = ["faults", "workloads"];

function registryWith(role: Role, settings: z.ZodType): Registry {
  const kind = { name: "mine", description: "Mine.", settings, inject: assert.fail, open: assert.fail };
  return withPlugin(BUILT_IN, { [role]: [kind] }, "mine.js");
}

/** Parses a plan with these settings, and asserts that both stored forms read back as the same plan. */
function roundTrip(role: Role, schema: z.ZodType, settings: string): Plan {
  const registry = registryWith(role, schema);
  const read = (text: string): Plan => parsePlan(text, "p", () => 7, registry);
  const plan = read(`name: p
phases: [{ name: p, open: { ratePerSecond: 1 }, duration: 1s, mix: { put: 1 } }]
${role === "faults" ? `faults: [{ mine: ${settings}, phase: p }]` : `mine: ${settings}`}`);
  assert.deepEqual(read(JSON.stringify(plan)), plan, settings);
  assert.deepEqual(read(planText(plan, registry)), plan, settings);
  return plan;
}

const SETTINGS = z.strictObject({
  delayMs: z.number().optional(),
  pause: duration.optional(),
  waitMs: duration.prefault("1s"),
  backoff: duration.nullable().default(5000),
  timeoutSeconds: z.int().optional(),
  tags: z.array(z.string()).default(["a"]),
  limit: z.int().nullable().default(3),
  steps: z.array(z.strictObject({ after: duration, kind: z.string() })).optional(),
  byName: z.record(z.string(), duration).optional(),
  loop: z.strictObject({ kind: z.string() }).optional(),
  fault: z.strictObject({ kind: z.string().optional() }).optional(),
});

test("settings without a transform read back, whatever their keys are called", () => {
  for (const role of ROLES)
    for (const settings of [
      "{}",
      "{ delayMs: 1.5, pause: 1500ms, waitMs: 2s, timeoutSeconds: 3 }",
      "{ tags: [], limit: null, backoff: null }",
      "{ steps: [{ after: 1m, kind: a }], byName: { fooMs: 2s } }",
      "{ loop: { kind: open }, fault: {} }",
    ])
      roundTrip(role, SETTINGS, settings);
});

test("a workload may have a setting named kind, and a fault may not", () => {
  const schema = z.strictObject({ kind: z.string() });
  assert.deepEqual(roundTrip("workloads", schema, "{ kind: a }")["mine"], { kind: "a" });
  const reserved = /a fault cannot have a setting named `kind`$/;
  assert.throws(() => registryWith("faults", schema), reserved);
  assert.throws(() => roundTrip("faults", z.looseObject({}), "{ kind: kill }"), reserved);
});

test("a transform that cannot be reversed is refused in one line", () => {
  const count = z.strictObject({ count: z.int() });
  for (const role of ROLES) {
    for (const schema of [
      count.transform(({ count }) => ({ count: 2 * count })),
      count.transform(({ count }) => ({ total: count })),
      count.transform(({ count }) => ({ count: BigInt(count) })),
    ])
      assert.throws(
        () => roundTrip(role, schema, "{ count: 1 }"),
        /^PlanError: p:3:\d+ (faults\.0\.)?mine: these settings cannot be read back from plan\.json[^\n]*$/,
      );
    const renaming = z.strictObject({ every: duration }).transform(({ every }) => ({ everyMs: every }));
    roundTrip(role, renaming, "{ every: 1s }");
  }
});
