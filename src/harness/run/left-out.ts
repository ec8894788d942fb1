/**
 * Names what a plan could have checked and a command does not, so that a pass claims no more than it has shown. These
 * are the thresholds and checks that a command drops when it borrows a part of the plan, and the checks that the plan's
 * own list omits.
 */
import { droppedWarning } from "../model/fit.ts";
import type { Evidence } from "../model/outcome.ts";
import type { Plan } from "../model/plan.ts";
import { defaultChecks, workloadChecks } from "../plan/checks.ts";
import { BUILT_IN, type Registry } from "../registry.ts";
import type { LoadedPlan } from "./plan-file.ts";

/** The warning about the thresholds of `plan` that are not among `kept`. Empty if there are none. */
export function droppedThresholds(plan: Plan, kept: readonly string[], reason: string): readonly Evidence[] {
  const dropped = (plan.thresholds ?? []).map((text) => text.trim()).filter((text) => !kept.includes(text));
  return droppedWarning("thresholds", dropped, reason);
}

/** Like `droppedThresholds`, for the `askedChecks`. */
export function droppedChecks(whole: LoadedPlan, kept: readonly string[], reason: string): readonly Evidence[] {
  return droppedWarning(
    "checks",
    askedChecks(whole).filter((name) => !kept.includes(name)),
    reason,
  );
}

/** The checks that the plan lists, or else those that come with its workloads, applications and plugins. */
export function askedChecks({ plan, registry, hasDefaultChecks = false }: LoadedPlan): readonly string[] {
  const ofParts = [...checksByPart(plan, registry).values()].flat();
  return plan.checks.filter((name) => !hasDefaultChecks || ofParts.includes(name));
}

/** One warning for each part of the plan that has a check which the plan does not list. */
export function uncheckedWarnings(plan: Plan, registry: Registry): readonly Evidence[] {
  return [...checksByPart(plan, registry)].flatMap(([part, checks]): readonly Evidence[] => {
    const omitted = checks.filter((name) => !plan.checks.includes(name));
    if (omitted.length === 0) return [];
    const extent = omitted.length === checks.length ? "Not checked" : "Not checked in full";
    const summary = `${extent}: ${part}, because the plan's \`checks\` leaves out ${omitted.join(", ")}`;
    return [{ subject: `checks of ${part}`, kind: "warning", summary }];
  });
}

/** The checks that apply to the plan because of a workload, its applications or a plugin, by a phrase for that part. */
function checksByPart(plan: Plan, registry: Registry): ReadonlyMap<string, readonly string[]> {
  const parts = new Map([...workloadChecks(plan, registry)].map(([name, checks]) => [`the workload ${name}`, checks]));
  const applicable = defaultChecks(plan, registry);
  const withoutApps = defaultChecks({ ...plan, apps: undefined }, registry);
  parts.set(
    "the applications",
    applicable.filter((name) => !withoutApps.includes(name)),
  );
  const covered = [...BUILT_IN.checks.map(({ name }) => name), ...[...parts.values()].flat()];
  return parts.set(
    "the guarantees that plugins test",
    applicable.filter((name) => !covered.includes(name)),
  );
}
