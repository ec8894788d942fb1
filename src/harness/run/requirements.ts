/** Finds the parts of a plan that require a capability of the target, and refuses those outside its profile. */

import type { Capability } from "../model/capabilities.ts";
import { OPERATION_CLASSES, OPERATIONS, type OperationClass } from "../model/operations.ts";
import type { Plan } from "../model/plan.ts";
import { traitsOf } from "../model/store-traits.ts";
import { checkErrors, defaultChecks, hasOperation } from "../plan/checks.ts";
import { settingsOf } from "../plan/workloads.ts";
import type { Registry } from "../registry.ts";
import { RunError } from "./error.ts";

const NEAREST = { get: "get-linearizable", put: "update", delete: "remove" } as const;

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
 * The plan without what the profile `kubernetes` lacks: plain writes become conditional, serializable reads
 * linearizable, and other workloads and users go. For generated plans; a user's plan is refused instead.
 */
export function withinKubernetes(plan: Plan, registry: Registry): Plan {
  const phases = plan.phases.map((phase) => {
    const mix: Partial<Record<OperationClass, number>> = {};
    for (const [name, weight] of Object.entries(phase.mix) as [OperationClass, number][]) {
      const { requires, request } = OPERATIONS[name];
      const sent = requires.includes("etcd-api") ? NEAREST[request] : name;
      mix[sent] = (mix[sent] ?? 0) + weight;
    }
    return { ...phase, mix };
  });
  const off = registry.workloads.flatMap(({ name, requires }) =>
    requires?.includes("etcd-api") ? [[name, null]] : [],
  );
  const fitted: Plan = { ...plan, ...Object.fromEntries(off), phases, clients: { ...plan.clients, users: 0 } };
  return { ...fitted, checks: defaultChecks(fitted, registry) };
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
