/** Reads the limits of a suite's comparison, whose plan has either phases or `costs`. */
import { type ReadLimits, readLimits } from "../../bench/compare/limits.ts";
import { comparedPhase } from "../../bench/compare/load.ts";
import { readCostLimits } from "../../bench/costs/limits.ts";
import type { Plan } from "../../model/plan.ts";

/** Null if the plan has nothing to compare. */
export function limitErrors(texts: readonly string[], plan: Plan): ReadLimits["errors"] | null {
  if (plan.costs !== undefined) return readCostLimits(texts, plan.costs).errors;
  const phase = comparedPhase(plan);
  return phase === null ? null : readLimits(texts, plan, phase).errors;
}
