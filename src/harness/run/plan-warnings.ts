/** The warnings that follow from a plan alone. `validate` shows them, and so does a run before it launches. */
import { nemesisWarnings } from "../faults/kinds/nemesis.ts";
import type { Plan } from "../model/plan.ts";
import type { Registry } from "../registry.ts";
import { lengthWarnings } from "./history-size.ts";

export function planWarnings(plan: Plan, registry: Registry): readonly string[] {
  return [...lengthWarnings(plan, registry), ...nemesisWarnings(plan, registry.faults)];
}
