/** Random plans for a target, without finding its binary. */
import type { Plan } from "../../../../../src/harness/model/plan.ts";
import { readLaunchedTarget } from "../../../../../src/harness/plan/target.ts";
import { BUILT_IN } from "../../../../../src/harness/registry.ts";
import { randomPlan } from "../../../../../src/harness/reproduce/hunt/generate/random-plan.ts";
import {
  type SearchSpace,
  type SearchSpaceOptions,
  searchSpaceOf,
} from "../../../../../src/harness/reproduce/hunt/generate/search-space.ts";
import { buildOf } from "../../../cluster/programs.ts";

export function searchSpaceFor(text: string, options: Partial<SearchSpaceOptions> = {}): SearchSpace {
  const target = readLaunchedTarget(text, BUILT_IN.targets, "test");
  const builds = { initial: buildOf(text), others: new Map() };
  return searchSpaceOf({ registry: BUILT_IN, target, builds, includeKnownBugs: true, ...options });
}

/** The plans of the seeds from 0. */
export function plansFor(text: string, length: number, options?: Partial<SearchSpaceOptions>): readonly Plan[] {
  const space = searchSpaceFor(text, options);
  return Array.from({ length }, (_, seed) => randomPlan(seed, `drawn-${seed}`, space));
}

/** Like `plansFor`, but all of them are swarm plans. */
export function swarmPlansFor(text: string, length: number, options?: Partial<SearchSpaceOptions>): readonly Plan[] {
  const space = searchSpaceFor(text, options);
  return Array.from({ length }, (_, seed) => randomPlan(seed, `drawn-${seed}`, space, { kind: "swarm" }));
}

export function hasFault(plan: Plan, ...kinds: readonly string[]): boolean {
  return plan.faults.some(({ fault }) => kinds.includes(fault.kind));
}
