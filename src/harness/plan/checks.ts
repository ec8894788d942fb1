import { OPERATION_CLASSES, OPERATIONS, type Operation, type OperationClass } from "../model/operations.ts";
import type { Plan } from "../model/plan.ts";
import type { ValidationError } from "./text.ts";

/** How a plan asks for one check: all that a plan's reader knows of it. */
export interface CheckSpec {
  /** In the plan's list of checks, and in verdicts. */
  readonly name: string;
  /** One sentence for docs, schema and editors. */
  readonly description: string;
  /** Why a run of this plan would give it nothing to judge; null when it would. */
  whyNotApplicable?(plan: Plan): string | null;
  /** For a check that every plan may name: whether this one's operations are none for it. */
  isIdle?(plan: Plan): boolean;
}

/** Those of a plan that names none: all that it gives something to judge. */
export function checksByDefault(plan: Plan, kinds: readonly CheckSpec[]): readonly string[] {
  return kinds
    .filter((kind) => (kind.whyNotApplicable?.(plan) ?? null) === null && kind.isIdle?.(plan) !== true)
    .map(({ name }) => name);
}

export function checkMistakes(plan: Plan, kinds: readonly CheckSpec[]): readonly ValidationError[] {
  return plan.checks.flatMap((name, i) => {
    const lack = kinds.find((kind) => kind.name === name)?.whyNotApplicable?.(plan) ?? null;
    return lack === null ? [] : [{ path: ["checks", i], message: lack }];
  });
}

/** Whether any phase has operations of this class. */
export function asksFor({ phases }: Plan, name: OperationClass): boolean {
  return phases.some(({ mix }) => (mix[name] ?? 0) > 0);
}

/** Whether any phase has operations of such a class. */
export function asksForAny(plan: Plan, fits: (operation: Operation) => boolean): boolean {
  return OPERATION_CLASSES.some((name) => fits(OPERATIONS[name]) && asksFor(plan, name));
}

/** For checks of what goes on beside the operations, by its name in the plan. */
export function lacksLoad(plan: Plan & Readonly<Record<string, unknown>>, name: string): string | null {
  return (plan[name] ?? null) === null ? `without ${name} there is nothing to judge` : null;
}

/** For checks that judge what was written. */
export function lacksWrites(plan: Plan): string | null {
  return asksForAny(plan, ({ request }) => request === "put")
    ? null
    : "no phase's mix has a put or an update, so there is nothing to judge";
}
