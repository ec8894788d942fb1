/** Finds the parts of a plan that require a capability of the target. */

import type { Capability } from "../../model/capabilities.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../../model/operations.ts";
import type { Plan } from "../../model/plan.ts";
import { hasOperation } from "../../plan/checks.ts";
import { settingsOf } from "../../plan/workloads.ts";
import type { Registry } from "../../registry.ts";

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
