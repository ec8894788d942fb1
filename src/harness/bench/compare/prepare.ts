/** Loads and validates the plans, limits and thresholds of a comparison, before anything is launched. */

import { fitWarning } from "../../model/fit.ts";
import type { Evidence } from "../../model/outcome.ts";
import { isFileTarget, type Phase, type Plan, type ProxyChoice, type Runtime, type Target } from "../../model/plan.ts";
import { withTarget } from "../../plan/overrides.ts";
import { RunError } from "../../run/error.ts";
import { requireFitted } from "../../run/fit/load.ts";
import { refusalOf, refuseImpossible } from "../../run/launch/possible.ts";
import { droppedThresholds, uncheckedWarnings } from "../../run/left-out.ts";
import {
  type LoadedPlan,
  loadPlanFile,
  type PlanFileOptions,
  readPlanOnce,
  readThresholdFile,
} from "../../run/plan-file.ts";
import { type ComparedPlan, comparedPlan } from "./compared-plan.ts";
import type { Limit } from "./comparison.ts";
import { readLimits, withDefaultLimits } from "./limits.ts";
import { comparedPhase, measuredMs, NO_COMPARED_PHASE } from "./load.ts";
import { readPairedThresholds } from "./metrics.ts";
import type { CompareOptions } from "./options.ts";
import { withRaisedLoad } from "./raised-load.ts";

export const DEFAULT_SAFETY_PLAN = "safety";
/** The plan's thresholds were chosen for one cluster under the whole plan, and not for two that share the host. */
const WHY_NO_THRESHOLDS = "a comparison runs one phase on two builds at once, and evaluates only those of --thresholds";

/** The inputs as named on the command line. Plans are named as `loadPlanFile` expects. */
export interface ComparisonSources {
  readonly plan: string;
  /** Values of `--set`, for `plan`. */
  readonly set?: readonly string[];
  readonly keepFaults?: boolean | undefined;
  readonly safetyPlan: string;
  /** Overrides the runtime of both plans. */
  readonly runtime?: Runtime | undefined;
  /** Overrides the proxy of both plans. */
  readonly proxy?: ProxyChoice | undefined;
  readonly limit?: readonly string[];
  /** A file of thresholds. */
  readonly thresholds?: string;
  /** The duration of each run's measured phase, in milliseconds. */
  readonly duration?: number | undefined;
}

export type LoadOptions = Pick<PlanFileOptions, "seed" | "registry" | "trust">;
type LoadedComparedPlan = ComparedPlan & Pick<CompareOptions, "registry">;

/**
 * The plan that supplies the load, reduced to its measured phase, and fitted to all of `targets`. Rejects with
 * `PlanError` or `RunError`. `given` are the thresholds of `--thresholds`, which may be the plan's own.
 */
export async function loadComparedPlan(
  { plan: argument, runtime, proxy, set, keepFaults }: ComparisonSources,
  common: LoadOptions,
  targets: readonly Target[] = [],
  given: readonly string[] = [],
): Promise<LoadedComparedPlan> {
  const options = { ...common, runtime, proxy, set, text: await readPlanOnce(argument) };
  const purpose = keepFaults ? "delayed-comparison" : "comparison";
  const fitted = await requireFitted({ argument, options, targets, purpose }, async (fittedSet) => {
    const { plan, registry } = await loadPlanFile(argument, { ...options, set: fittedSet, target: { kind: "ts" } });
    const phase = comparedPhase(plan);
    if (phase === null) throw new RunError(`${argument}: ${NO_COMPARED_PHASE}`, "usage");
    const compared = comparedPlan(plan, phase, registry, keepFaults);
    for (const target of targets.filter(isFileTarget))
      refuseImpossible({ plan: withTarget(compared.plan, target, registry), registry });
    return { ...compared, registry, whole: plan };
  });
  const { whole, ...loaded } = fitted.loaded;
  const dropped = [
    ...fitWarning(`the plan ${whole.name}`, fitted.changes),
    ...loaded.dropped,
    ...droppedThresholds(fitted.original?.plan ?? whole, given, WHY_NO_THRESHOLDS),
    ...uncheckedWarnings(loaded.plan, loaded.registry),
  ];
  return { ...loaded, dropped };
}

/**
 * The plan of the safety runs, fitted to all of `targets`, and the warning that reports this. A plan that a target
 * rules out would otherwise be refused only after the capacity run.
 */
async function loadSafetyPlan(
  { safetyPlan: argument, runtime, proxy }: ComparisonSources,
  common: LoadOptions,
  targets: readonly Target[],
): Promise<LoadedPlan & { readonly warnings: readonly Evidence[] }> {
  const options = { ...common, runtime, proxy, text: await readPlanOnce(argument) };
  // The default plan may drop a fault that the store does not support, because the user did not ask for that fault.
  const purpose = argument === DEFAULT_SAFETY_PLAN ? "default-safety" : "run";
  const { loaded, changes } = await requireFitted({ argument, options, targets, purpose }, async (set) => {
    const { plan, registry, hasDefaultChecks } = await loadPlanFile(argument, {
      ...options,
      set,
      target: { kind: "ts" },
    });
    for (const target of targets) {
      const moved = withTarget(plan, target, registry);
      // A list that happens to equal the default checks must not shrink to what the target allows.
      const refusal = refusalOf({ plan: hasDefaultChecks ? moved : { ...moved, checks: plan.checks }, registry });
      if (refusal instanceof RunError && refusal.kind === "environment") throw refusal;
      if (refusal !== null)
        throw new RunError(`safety plan ${plan.name}: ${refusal.message}; choose another with --safety-plan`, "usage");
    }
    return { plan, registry };
  });
  return { ...loaded, warnings: fitWarning(`the safety plan ${loaded.plan.name}`, changes) };
}

/**
 * Loads the load plan, the safety plan, the limits and the thresholds. The returned registry has the kinds of both
 * plans. Rejects with `PlanError` or `RunError`.
 */
export async function prepareComparison(
  sources: ComparisonSources,
  options: LoadOptions,
  targets: readonly Target[] = [],
): Promise<LoadedComparedPlan & Pick<CompareOptions, "safety" | "limits" | "thresholds">> {
  const file = sources.thresholds;
  const texts = file === undefined ? [] : await readThresholdFile(file);
  const given = texts.map((text) => text.trim());
  const { registry, ...written } = await loadComparedPlan(sources, options, targets, given);
  const { limits, errors } = readLimits(sources.limit ?? [], written.plan, written.phase);
  refuse("--limit", errors);
  const { plan, phase, dropped } = withRaisedLoad(written, limits, sources.duration);
  const read = readPairedThresholds(texts, plan, phase, sources.duration ?? longestMeasuredMs(plan, phase, limits));
  refuse(String(file), read.errors);
  const safety = await loadSafetyPlan(sources, { ...options, registry }, targets);
  return {
    plan,
    phase,
    dropped: [...dropped, ...safety.warnings],
    registry: safety.registry,
    safety: safety.plan,
    limits: withDefaultLimits(plan, phase, limits),
    thresholds: read.thresholds,
  };
}

/** The rate is not known yet, and at a low one the phase is lengthened until the limits have their samples. */
function longestMeasuredMs(plan: Plan, phase: Phase, limits: readonly Limit[]): number {
  return measuredMs(
    plan,
    phase,
    1,
    limits.map(({ figure }) => figure),
  );
}

export function refuse(source: string, errors: readonly { readonly message: string }[]): void {
  if (errors.length > 0) throw new RunError(errors.map(({ message }) => `${source}: ${message}`).join("\n"), "usage");
}
