/** Tells what the user asked to have checked from what a shipped plan brings. Fitting may leave out only the latter. */
import type { PlanChange } from "../../model/fit.ts";
import { workloadChecks } from "../../plan/checks.ts";
import { splitSetting } from "../../plan/settings.ts";
import type { LoadedPlan } from "../plan-file.ts";

/** Which parts of a plan the user wrote. */
interface Authorship {
  /** Whether the plan is the user's own file, and not a shipped one. */
  readonly isOwnPlan: boolean;
  /** The user's own values of `--set`. */
  readonly set: readonly string[];
}

/**
 * The `changes` that leave out a threshold, a listed check or a checked workload that the user wrote. `original` is the
 * plan before them. A result without one of these must not pass.
 */
export function lostRequests(
  changes: readonly PlanChange[],
  { plan, registry, hasDefaultChecks = false }: LoadedPlan,
  { isOwnPlan, set }: Authorship,
): readonly PlanChange[] {
  const isWritten = (key: string, item = ""): boolean =>
    isOwnPlan || set.some((text) => splitSetting(text)?.path.split(".")[0] === key && text.includes(item));
  return changes.filter(({ kind, name, becomes }) => {
    if (becomes !== undefined) return false;
    if (kind === "threshold") return isWritten("thresholds", name);
    if (kind === "check") return !hasDefaultChecks && isWritten("checks", name);
    if (kind !== "workload" || !isWritten(name)) return false;
    return (workloadChecks(plan, registry).get(name) ?? []).some((check) => plan.checks.includes(check));
  });
}
