/** Decides whether a fitted plan still tests what the original did, and which of its changes matter. */
import type { PlanChange } from "../../model/fit.ts";
import { plural } from "../../model/format.ts";
import { type Plan, roleOf, type Target } from "../../model/plan.ts";
import { settingsOf } from "../../plan/workloads.ts";
import { kindOf } from "../launch/extra-targets.ts";
import type { LoadedPlan } from "../plan-file.ts";
import type { Fit } from "./fit.ts";

/**
 * What a plan is used for. A comparison injects no faults, or only the plan's delays. Its default safety run may do
 * without its fault. A hunt draws its own phases and faults.
 */
export type Purpose = "run" | "default-safety" | "comparison" | "delayed-comparison" | "hunt";

/** The parts of a plan that each purpose ignores anyway. */
const IGNORED: Readonly<Record<Purpose, readonly PlanChange["kind"][]>> = {
  run: [],
  "default-safety": [],
  comparison: ["fault", "threshold"],
  "delayed-comparison": ["threshold"],
  hunt: ["operation", "fault", "threshold"],
};

/** This workload has no check of its own: it only makes the rest of the load harder to serve. */
const BACKGROUND_WORKLOAD = "compactions";
const USUAL_MEMBERS = 3;

export function changesFor(
  purpose: Purpose,
  { hasDefaultChecks }: LoadedPlan,
  { changes }: Fit,
): readonly PlanChange[] {
  // The random plans of a hunt have default checks of their own.
  const ignored = purpose === "hunt" && hasDefaultChecks ? [...IGNORED.hunt, "check"] : IGNORED[purpose];
  return changes.filter(({ kind }) => !ignored.includes(kind));
}

/** Why a pass of the fitted plan would say nothing about what `original` tests. Null if it would. */
export function whyPointless(purpose: Purpose, original: LoadedPlan, fit: Fit): string | null {
  const workload = lostSubject(original, fit);
  if (workload !== undefined)
    return `the workload that it tests is impossible (${workload}: ${fit.lostWorkloads.get(workload)})`;
  const { plan, registry, hasDefaultChecks } = original;
  if (purpose !== "hunt" && !hasDefaultChecks && lostCheckCount(fit) === plan.checks.length)
    return `none of its checks applies (${plan.checks.join(", ")})`;
  if (purpose !== "run" && purpose !== "delayed-comparison") return null;
  const faults = plan.faults.filter(({ fault }) => purpose === "run" || kindOf(fault.kind, registry)?.onlyDelays);
  const [reason] = faults.flatMap(({ name }) => fit.lostFaults.get(name) ?? []);
  const hasLostAll = reason !== undefined && faults.every(({ name }) => fit.lostFaults.has(name));
  return hasLostAll ? `none of its faults is possible (${reason})` : null;
}

/**
 * A plan tests its size if that is `overridden`, or larger than usual. Returns why a target file rules that size out,
 * or null if none does.
 */
export function whyOtherSize(plan: Plan, overridden: number | undefined, targets: readonly Target[]): string | null {
  if (overridden === undefined && plan.members <= USUAL_MEMBERS) return null;
  const other = targets.flatMap((target) => roleOf(target)?.count ?? []).find((count) => count !== plan.members);
  return other === undefined ? null : `it asks for ${plural(plan.members, "member")}, and the target file has ${other}`;
}

/**
 * A workload that the plan tests and has lost. A plan tests the workload that it is named after. It also tests the last
 * one that it loses, unless it has faults and lists checks, most of which remain: then it tests those. A plan that
 * still upgrades to another build tests that.
 */
function lostSubject({ plan, registry, hasDefaultChecks }: LoadedPlan, fit: Fit): string | undefined {
  if (fit.lostWorkloads.has(plan.name)) return plan.name;
  const kept = plan.faults.filter(({ name }) => !fit.lostFaults.has(name));
  if (kept.some(({ fault }) => kindOf(fault.kind, registry)?.programs !== undefined)) return undefined;
  const workloads = registry.workloads
    .filter((kind) => kind.name !== BACKGROUND_WORKLOAD && settingsOf(plan, kind) !== null)
    .map(({ name }) => name);
  const testsFaults = plan.faults.length > 0 && !hasDefaultChecks && 2 * lostCheckCount(fit) < plan.checks.length;
  return testsFaults || workloads.some((name) => !fit.lostWorkloads.has(name)) ? undefined : workloads[0];
}

function lostCheckCount({ changes }: Fit): number {
  return changes.filter(({ kind }) => kind === "check").length;
}
