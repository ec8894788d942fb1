/** Loads and validates the plan and the limits of a comparison of costs, before anything is launched. */
import { RunError } from "../../run/error.ts";
import { loadPlanFile } from "../../run/plan-file.ts";
import { type ComparisonSources, DEFAULT_SAFETY_PLAN, type LoadOptions, refuse } from "../compare/prepare.ts";
import type { CostComparisonRequest } from "./compare.ts";
import { readCostLimits, withDefaultCostLimits } from "./limits.ts";

/** Resolves with null if the plan has no `costs`. Rejects with `PlanError` or `RunError`. */
export async function prepareCosts(
  sources: ComparisonSources,
  common: LoadOptions,
): Promise<Pick<CostComparisonRequest, "plan" | "registry" | "costs" | "limits" | "explicitLimits"> | null> {
  const { runtime, proxy, set } = sources;
  const { plan, registry } = await loadPlanFile(sources.plan, {
    ...common,
    runtime,
    proxy,
    set,
    target: { kind: "ts" },
    acceptsCosts: true,
  });
  const { costs } = plan;
  if (costs === undefined) return null;
  const steadyOptions = {
    "--duration": sources.duration !== undefined,
    "--thresholds": sources.thresholds !== undefined,
    "--keep-faults": sources.keepFaults === true,
    "--safety-plan": sources.safetyPlan !== DEFAULT_SAFETY_PLAN,
  };
  for (const [option, isGiven] of Object.entries(steadyOptions))
    if (isGiven) throw new RunError(`${option} needs a plan with phases, and ${plan.name} has \`costs\``, "usage");
  const { limits, errors } = readCostLimits(sources.limit ?? [], costs);
  refuse("--limit", errors);
  return { plan, registry, costs, limits: withDefaultCostLimits(costs, limits), explicitLimits: limits };
}
