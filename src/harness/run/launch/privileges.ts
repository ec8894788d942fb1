/** Foresees from a plan alone whether it needs root. The answer is the same on every machine. */
import type { DiskFaultType } from "../../cluster/disk-faults.ts";
import { isExternal } from "../../model/plan.ts";
import type { LoadedPlan } from "../plan-file.ts";
import { kindOf } from "./extra-targets.ts";
import { describeBuilds, usesVolumes } from "./possible.ts";
import { networkNeedOf } from "./private-network.ts";

export interface RootNeed {
  /** The setting or fault that has the need, as a noun. */
  readonly reason: string;
  /** Whether any user will do on a machine that allows unprivileged user namespaces. */
  readonly orUserNamespaces: boolean;
}

/** The greatest need of these plans, or null if any user can run them. */
export function rootNeedOf(plans: readonly LoadedPlan[]): RootNeed | null {
  const network = networkNeedOf(plans);
  const ofNetwork = network === null ? [] : [{ reason: network.setting, orUserNamespaces: network.use === "drop" }];
  const needs = [...ofNetwork, ...plans.flatMap(diskNeedsOf)];
  return needs.find(({ orUserNamespaces }) => !orUserNamespaces) ?? needs[0] ?? null;
}

/** Follows `whyNoDiskFault` and `whyNoRoleDiskFault`, which try the same on this host. */
function diskNeedsOf(loaded: LoadedPlan): readonly RootNeed[] {
  const { plan, registry } = loaded;
  if (isExternal(plan.target) || plan.runtime === "kubernetes" || usesVolumes(plan)) return [];
  const builds = describeBuilds(plan.target, loaded);
  const isRequired = (type: DiskFaultType): boolean => {
    const without = { ...builds, whyNoDiskFault: (asked: DiskFaultType) => (asked === type ? "it needs root" : null) };
    return plan.faults.some(({ fault }) => {
      const kind = kindOf(fault.kind, registry);
      return kind?.refuse?.(fault, without) !== kind?.refuse?.(fault, builds);
    });
  };
  const needsCgroup = !builds.initial.capabilities.includes("disk-hooks") && isRequired("slow");
  return [
    ...(isRequired("power-loss") ? [{ reason: "a power loss", orUserNamespaces: false }] : []),
    ...(needsCgroup ? [{ reason: "a slow disk", orUserNamespaces: false }] : []),
    ...(isRequired("full") ? [{ reason: "a full disk", orUserNamespaces: plan.runtime === "process" }] : []),
  ];
}
