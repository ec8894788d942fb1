/** Draws the directed plan for a goal. */
import assert from "node:assert/strict";
import type { Plan } from "../../../../../../src/harness/model/plan.ts";
import type { Goal } from "../../../../../../src/harness/reproduce/hunt/generate/goal.ts";
import { directedPlan } from "../../../../../../src/harness/reproduce/hunt/generate/random-plan.ts";
import type { SearchSpace } from "../../../../../../src/harness/reproduce/hunt/generate/search-space.ts";

export function planOf(space: SearchSpace, goal: Goal, seed = 1): Plan {
  return directedPlan(seed, "directed", space, goal) ?? assert.fail(`impossible: ${JSON.stringify(goal)}`);
}

export function kindsIn({ faults }: Plan, phase: string): readonly string[] {
  return faults.filter((planned) => planned.phase === phase).map(({ fault }) => fault.kind);
}
