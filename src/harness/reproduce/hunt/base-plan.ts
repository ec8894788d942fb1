/** Loads the plan of `hunt --plan`, whose cluster, workloads and applications all random plans keep. */
import { fitWarning } from "../../model/fit.ts";
import type { Evidence } from "../../model/outcome.ts";
import { checkErrors } from "../../plan/checks.ts";
import { parseTarget } from "../../plan/target.ts";
import { RunError } from "../../run/error.ts";
import { requireFitted } from "../../run/fit/load.ts";
import { whyOutsideProfile } from "../../run/launch/possible.ts";
import { droppedChecks, droppedThresholds } from "../../run/left-out.ts";
import { type LoadedPlan, loadPlanFile, type PlanFileOptions, readPlanOnce } from "../../run/plan-file.ts";
import { TARGET_FILE } from "../../targets/file/kind.ts";

/** Fits the plan to `options.target` if that refuses it. Rejects with `PlanError` or `RunError`. */
export async function loadBasePlan(
  argument: string,
  given: PlanFileOptions & { readonly target: string | undefined },
): Promise<LoadedPlan & { readonly warnings: readonly Evidence[] }> {
  const options = { ...given, text: await readPlanOnce(argument) };
  const { target } = given;
  // A target that is no file may be of a kind that only the plan's own plugins know.
  const file = target === undefined ? null : parseTarget(target, [TARGET_FILE]);
  const targets = file === null ? [] : [file];
  const { loaded, changes, original } = await requireFitted(
    { argument, options, targets, purpose: "hunt" },
    async (set) => {
      const base = await loadPlanFile(argument, { ...options, set });
      // The hunt draws phases and checks that the target allows.
      const refusal = whyOutsideProfile({ ...base, plan: { ...base.plan, phases: [], checks: [] } });
      if (refusal !== null) throw new RunError(refusal, "usage");
      return base;
    },
  );
  const { plan, registry } = loaded;
  const isKept = (name: string): boolean =>
    checkErrors({ ...plan, faults: [], checks: [name] }, registry).length === 0 &&
    !registry.checks.some((kind) => kind.name === name && kind.isOnRequest);
  const dropped = [
    ...droppedThresholds((original ?? loaded).plan, [], "a hunt draws its own phases and faults"),
    ...droppedChecks(loaded, plan.checks.filter(isKept), "a hunt draws its own faults"),
  ];
  return { ...loaded, warnings: [...fitWarning(`the plan ${plan.name}`, changes), ...dropped] };
}
