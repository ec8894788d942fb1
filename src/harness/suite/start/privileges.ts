/** Which entries of a suite need root, and the warnings for a user who lacks it. */
import { whyNoMounts } from "../../cluster/disks/mounts.ts";
import type { Plan } from "../../model/plan.ts";
import { withProxies } from "../../model/proxies.ts";
import { withTarget } from "../../plan/overrides.ts";
import { readTarget } from "../../plan/target.ts";
import { kindOf } from "../../run/launch/extra-targets.ts";
import { type RootNeed, rootNeedOf } from "../../run/launch/privileges.ts";
import { jobsOf } from "../schedule.ts";
import { type Suite, type SuitePlan, usesPrevious } from "../suite.ts";

/** The entry's greatest need on any of its builds, or null. */
export function entryRootNeed(entry: SuitePlan, { against }: Suite): RootNeed | null {
  const { part, registry, targets, whyUnfit } = entry;
  // The conformance test cuts no link, and a suite does not give it --power-loss.
  if (whyUnfit !== undefined || part === "conformance") return null;
  const builds = against !== null && usesPrevious(entry) ? [...targets, against] : targets;
  // An upgrade's cluster is set up for the build on which it starts.
  const launched = against !== null && part === "upgrades" ? [against] : builds;
  const plans = launched.map((name) => withTarget(entry.plan, readTarget(name, registry.targets, "suite"), registry));
  return rootNeedOf(plans.map((plan) => ({ plan: asRun(plan, entry), registry })));
}

/** A comparison and a hunt replace the plan's faults with their own, which need proxies. */
function asRun(plan: Plan, { part, registry }: SuitePlan): Plan {
  if (part === "compare") return withProxies({ ...plan, faults: [] });
  if (part !== "hunts") return plan;
  // A hunt draws only the disk faults that its host allows, but draws blackholes if its plan has one.
  const faults = plan.faults.filter(({ fault }) => kindOf(fault.kind, registry)?.dropsPackets?.(fault) === true);
  return withProxies({ ...plan, faults });
}

export function privilegeText({ orUserNamespaces }: RootNeed): string {
  return orUserNamespaces ? "root or user namespaces" : "root";
}

/** Names the entries that this user cannot run, in one warning for each reason, and then the remedy. */
export function rootWarnings(suite: Suite): readonly string[] {
  if (process.getuid?.() === 0) return [];
  const all = jobsOf(suite, []).flatMap(({ entry, target }) => {
    const need = entryRootNeed({ ...entry, targets: [target] }, suite);
    return need === null ? [] : [{ entry, ...need }];
  });
  const hasNamespaces = all.some(({ orUserNamespaces }) => orUserNamespaces) && whyNoMounts() === null;
  const unmet = all.filter(({ orUserNamespaces }) => !(orUserNamespaces && hasNamespaces));
  if (unmet.length === 0) return [];

  const namesByWarning = new Map<string, Set<string>>();
  for (const { entry, ...need } of unmet) {
    const warning = entry.isBugPlan
      ? "these plans of old bugs need root, and cannot run"
      : `${need.reason} needs ${privilegeText(need)}, so these entries cannot run`;
    namesByWarning.set(warning, (namesByWarning.get(warning) ?? new Set<string>()).add(entry.name));
  }
  return [
    ...[...namesByWarning].map(([warning, names]) => `${warning}: ${[...names].join(", ")}`),
    "to run them, start faultline as root on Linux, or give the GitHub action `root: true`",
  ];
}
