/** Loads and validates the plans, limits and thresholds of a comparison, before anything is launched. */

import type { Phase, Runtime } from "../../model/plan.ts";
import { RunError } from "../../run/error.ts";
import { loadPlanFile, type PlanFileOptions, readThresholdFile } from "../../run/plan-file.ts";
import { type ComparedPlan, comparedPlan } from "./compared-plan.ts";
import type { Limit } from "./comparison.ts";
import { readLimits, withDefaultLimits } from "./limits.ts";
import { comparedPhase, measuredMs, NO_COMPARED_PHASE } from "./load.ts";
import { readPairedThresholds } from "./metrics.ts";
import type { CompareOptions } from "./options.ts";

/** The inputs as named on the command line. Plans are named as `loadPlanFile` expects. */
interface ComparisonSources {
  readonly plan: string;
  /** Values of `--set`, for `plan`. */
  readonly set?: readonly string[];
  readonly keepFaults?: boolean | undefined;
  readonly safetyPlan: string;
  /** Overrides the runtime of both plans. */
  readonly runtime?: Runtime | undefined;
  readonly limit?: readonly string[];
  /** A file of thresholds. */
  readonly thresholds?: string;
  /** The duration of each run's measured phase, in milliseconds. */
  readonly duration?: number | undefined;
}

type LoadOptions = Pick<PlanFileOptions, "seed" | "registry" | "trust">;
type LoadedComparedPlan = ComparedPlan & Pick<CompareOptions, "registry">;

/** The plan that supplies the load, reduced to its measured phase. Rejects with `PlanError` or `RunError`. */
export async function loadComparedPlan(
  { plan: argument, runtime, set, keepFaults }: ComparisonSources,
  options: LoadOptions,
): Promise<LoadedComparedPlan> {
  const { plan, registry } = await loadPlanFile(argument, { ...options, runtime, set, target: { kind: "ts" } });
  const phase = comparedPhase(plan);
  if (phase === null) throw new RunError(`${argument}: ${NO_COMPARED_PHASE}`, "usage");
  return { ...comparedPlan(plan, phase, registry, keepFaults), registry };
}

/**
 * Loads the load plan, the safety plan, the limits and the thresholds. The returned registry has the kinds of both
 * plans. Rejects with `PlanError` or `RunError`.
 */
export async function prepareComparison(
  sources: ComparisonSources,
  options: LoadOptions,
): Promise<LoadedComparedPlan & Pick<CompareOptions, "safety" | "limits" | "thresholds">> {
  const { plan, phase, dropped, registry } = await loadComparedPlan(sources, options);
  const { limits, errors } = readLimits(sources.limit ?? [], plan, phase);
  refuse("--limit", errors);
  const file = sources.thresholds;
  const texts = file === undefined ? [] : await readThresholdFile(file);
  const read = readPairedThresholds(texts, plan, phase, sources.duration ?? longestMeasuredMs(phase, limits));
  refuse(String(file), read.errors);
  const { safetyPlan, runtime } = sources;
  const safety = await loadPlanFile(safetyPlan, { ...options, registry, runtime, target: { kind: "ts" } });
  return {
    plan,
    phase,
    dropped,
    registry: safety.registry,
    safety: safety.plan,
    limits: withDefaultLimits(plan, phase, limits),
    thresholds: read.thresholds,
  };
}

/** The rate is not known yet, and at a low one the phase is lengthened until the limits have their samples. */
function longestMeasuredMs(phase: Phase, limits: readonly Limit[]): number {
  return measuredMs(
    phase,
    1,
    limits.map(({ figure }) => figure),
  );
}

function refuse(source: string, errors: readonly { readonly message: string }[]): void {
  if (errors.length > 0) throw new RunError(errors.map(({ message }) => `${source}: ${message}`).join("\n"), "usage");
}
