/** Finds the parts of a plan that require a capability of the target, and refuses those outside its profile. */

import type { Capability } from "../../model/capabilities.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../../model/operations.ts";
import type { Plan } from "../../model/plan.ts";
import { traitsOf } from "../../model/store-traits.ts";
import { checkErrors, hasOperation } from "../../plan/checks.ts";
import { settingsOf } from "../../plan/workloads.ts";
import type { Registry } from "../../registry.ts";
import { RunError } from "../error.ts";

/**
 * The plan keys (faults, workloads, operation classes) that require `capability`. Every fault requires `own-cluster`.
 */
export function partsRequiring(capability: Capability, plan: Plan, registry: Registry): readonly string[] {
  const isOwnCluster = capability === "own-cluster";
  const faults = registry.faults.filter(
    ({ name }) => isOwnCluster && plan.faults.some(({ fault }) => fault.kind === name),
  );
  const workloads = registry.workloads.filter(
    (kind) => settingsOf(plan, kind) !== null && kind.requires?.includes(capability),
  );
  const classes = OPERATION_CLASSES.filter(
    (name) => hasOperation(plan, name) && OPERATIONS[name].requires.includes(capability),
  );
  const users = (plan.clients.users ?? 0) > 0 ? ["clients.users"] : [];
  return [...[...faults, ...workloads].map(({ name }) => name), ...classes, ...users];
}

/**
 * Throws `RunError` if the plan's load or checks need more than its target's profile offers. Faults refuse for
 * themselves.
 */
export function refuseOutsideProfile(plan: Plan, registry: Registry): void {
  const { profile } = traitsOf(plan.target);
  if (profile === "etcd") return;
  const parts = [
    ...partsRequiring("etcd-api", plan, registry),
    ...checkErrors(plan, registry).map(({ path }) => `the check ${plan.checks[path[1] as number]}`),
  ];
  if (parts.length === 0) return;
  const offered = OPERATION_CLASSES.filter((name) => !OPERATIONS[name].requires.includes("etcd-api"));
  throw new RunError(
    `plan ${plan.name} uses ${parts.join(", ")}, which the target's profile ${profile} does not offer; use the operations ${offered.join(", ")}, or try the plan objects`,
    "usage",
  );
}
