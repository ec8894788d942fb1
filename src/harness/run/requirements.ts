import { FAULT_KINDS } from "../faults/catalogue.ts";
import { LOAD_KINDS } from "../load/catalogue.ts";
import type { Ability } from "../model/capabilities.ts";
import { OPERATION_CLASSES, OPERATIONS } from "../model/operations.ts";
import type { Plan } from "../model/plan.ts";
import { asksFor } from "../plan/checks.ts";
import { askedOf } from "../plan/load.ts";

/** What of the plan needs the ability, by its keys in the plan. */
export function needing(ability: Ability, plan: Plan): readonly string[] {
  const asked = new Set(plan.faults.map(({ fault }) => fault.kind));
  const kinds = [
    ...FAULT_KINDS.filter(({ name }) => asked.has(name)),
    ...LOAD_KINDS.filter((kind) => askedOf(plan, kind) !== null),
  ];
  const classes = OPERATION_CLASSES.filter((name) => asksFor(plan, name) && OPERATIONS[name].needs.includes(ability));
  const users = ability === "own-cluster" && (plan.clients.users ?? 0) > 0 ? ["clients.users"] : [];
  return [...kinds.filter(({ needs }) => needs.includes(ability)).map(({ name }) => name), ...classes, ...users];
}
