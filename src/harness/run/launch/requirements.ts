/** What the parts of a plan require of the target. */

import type { WorkloadKind } from "../../load/kind.ts";
import type { Capability } from "../../model/capabilities.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../../model/operations.ts";
import type { Plan } from "../../model/plan.ts";
import { hasOperation } from "../../plan/checks.ts";
import { settingsOf } from "../../plan/workloads.ts";
import type { Registry } from "../../registry.ts";

/** A key of a plan: a workload, a class of operation, or a setting of `clients`. */
interface Part {
  readonly name: string;
  readonly requires: readonly Capability[];
}

/** The plan keys that require `capability`. Every fault requires `own-cluster`. */
export function partsRequiring(capability: Capability, plan: Plan, registry: Registry): readonly string[] {
  const isOwnCluster = capability === "own-cluster";
  const faults = registry.faults.filter(
    ({ name }) => isOwnCluster && plan.faults.some(({ fault }) => fault.kind === name),
  );
  const load = loadParts(plan, registry).filter(({ requires }) => requires.includes(capability));
  return [...faults, ...load].map(({ name }) => name);
}

/** Everything in the plan's load that sends requests. */
export function loadParts(plan: Plan, registry: Registry): readonly Part[] {
  const workloads = registry.workloads.flatMap((kind) => {
    const settings = settingsOf(plan, kind);
    return settings === null ? [] : [{ name: kind.name, requires: requirementsOf(kind, settings) }];
  });
  const classes = OPERATION_CLASSES.filter((name) => hasOperation(plan, name));
  return [
    ...workloads,
    ...classes.map((name) => ({ name, requires: OPERATIONS[name].requires })),
    ...clientParts(plan),
  ];
}

export function requirementsOf(kind: WorkloadKind, settings: unknown): readonly Capability[] {
  return [...(kind.requires ?? []), ...(kind.requiresWith?.(settings) ?? [])];
}

/** What each setting of `clients` requires, unless it is switched off. */
export const CLIENT_REQUIREMENTS: Readonly<
  Record<"users" | "watchersPerMember" | "progressEvery" | "rewatchEvery" | "watchFrom", readonly Capability[]>
> = {
  users: ["own-cluster", "etcd-api", "auth.roles", "auth.users", "auth.login"],
  watchersPerMember: ["watch.prefix", "watch.history", "watch.prev-kv"],
  progressEvery: ["watch.progress-request"],
  rewatchEvery: ["watch.cancel"],
  /** Only a number, which is a distance into the future. */
  watchFrom: ["watch.future"],
};

/** The settings of `clients` that the plan uses, each under its path. */
function clientParts({ clients }: Plan): readonly Part[] {
  const hasWatchers = clients.watchersPerMember > 0;
  const isUsed: Record<keyof typeof CLIENT_REQUIREMENTS, boolean> = {
    users: (clients.users ?? 0) > 0,
    watchersPerMember: hasWatchers,
    progressEvery: hasWatchers && clients.progressEveryMs != null,
    rewatchEvery: hasWatchers && clients.rewatchEveryMs != null,
    watchFrom: hasWatchers && typeof clients.watchFrom === "number",
  };
  return Object.entries(CLIENT_REQUIREMENTS)
    .filter(([key]) => isUsed[key as keyof typeof isUsed])
    .map(([key, requires]) => ({ name: `clients.${key}`, requires }));
}
