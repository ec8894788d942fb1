/** The plan's side of checks: which apply by default, and whether a listed one applies. */
import { isDeepStrictEqual } from "node:util";
import { OPERATION_CLASSES, OPERATIONS, type Operation, type OperationClass } from "../model/operations.ts";
import { IDLE, type Plan } from "../model/plan.ts";
import type { ValidationError } from "./text.ts";
import { settingsOf, type WorkloadSpec } from "./workloads.ts";

/** What the plan parser needs to know about a check. */
export interface CheckSpec {
  /** The check's name in a plan's `checks` and in verdicts. */
  readonly name: string;
  /** One sentence for docs, schema and editors. */
  readonly description: string;
  /** Returns why the check does not apply to this plan, or null if it does. Listing it in `checks` is then an error. */
  whyNotApplicable?(plan: Plan): string | null;
  /** Whether the plan has no operations for this check. It is then not a default check, but may still be listed. */
  isIdle?(plan: Plan): boolean;
  /** @internal The check expects something that the plan does not do, so it runs only if the plan lists it. */
  readonly isOnRequest?: true;
}

interface Kinds {
  readonly checks: readonly CheckSpec[];
  readonly workloads: readonly WorkloadSpec[];
}

/** The default for a plan's `checks`: all that apply to it. A plan with `costs` records no history to check. */
export function defaultChecks(plan: Plan, kinds: Kinds): readonly string[] {
  if (plan.costs !== undefined) return [];
  const exercised = exercisedChecks(plan, kinds);
  const applies = (kind: CheckSpec): boolean =>
    !kind.isOnRequest && (kind.whyNotApplicable?.(plan) ?? null) === null && kind.isIdle?.(plan) !== true;
  return kinds.checks.filter((kind) => exercised.includes(kind.name) || applies(kind)).map(({ name }) => name);
}

export function hasDefaultChecks(plan: Plan, kinds: Kinds): boolean {
  return isDeepStrictEqual(plan.checks, defaultChecks(plan, kinds));
}

export function checkErrors(plan: Plan, kinds: Kinds): readonly ValidationError[] {
  const exercised = exercisedChecks(plan, kinds);
  return plan.checks.flatMap((name, i) => {
    const reason = kinds.checks.find((kind) => kind.name === name)?.whyNotApplicable?.(plan) ?? null;
    return reason === null || exercised.includes(name) ? [] : [{ path: ["checks", i], message: reason }];
  });
}

/** The checks that the plan lists although it has no operations for them. */
export function idleChecks(plan: Plan, kinds: Kinds): readonly string[] {
  const exercised = exercisedChecks(plan, kinds);
  return kinds.checks
    .filter((kind) => plan.checks.includes(kind.name) && !exercised.includes(kind.name) && kind.isIdle?.(plan))
    .map(({ name }) => name);
}

/** The checks that examine each workload of the plan, by the workload's name, whether or not the plan lists them. */
export function workloadChecks(plan: Plan, kinds: Kinds): ReadonlyMap<string, readonly string[]> {
  const used = kinds.workloads.filter((kind) => settingsOf(plan, kind) !== null);
  const bare: Plan = {
    ...plan,
    ...Object.fromEntries(used.map(({ name }) => [name, null])),
    phases: plan.phases.map((phase) => ({ ...phase, ...IDLE })),
  };
  const general = defaultChecks(bare, kinds);
  return new Map(
    used.map((kind) => {
      const alone = { ...bare, [kind.name]: settingsOf(plan, kind) };
      const exercised = exercisedChecks(alone, kinds);
      return [
        kind.name,
        defaultChecks(alone, kinds).filter((name) => exercised.includes(name) || !general.includes(name)),
      ];
    }),
  );
}

/**
 * The `listed` checks, and those of whatever `--set` has added to the plan, such as a workload, an application or
 * users. The list was written for the plan `before` those settings, which is null if it is invalid without them.
 */
export function withAddedChecks(
  listed: readonly string[],
  before: Plan | null,
  after: Plan,
  kinds: Kinds,
): readonly string[] {
  const earlier = before === null ? [] : defaultChecks(before, kinds);
  const earlierOfWorkloads = before && workloadChecks(before, kinds);
  // A new workload may need a check that applied before too, and that the list's author could do without.
  const needed = [...workloadChecks(after, kinds)].flatMap(([workload, checks]) =>
    checks.filter((name) => earlierOfWorkloads?.get(workload)?.includes(name) !== true),
  );
  const added = defaultChecks(after, kinds).filter((name) => !earlier.includes(name) || needed.includes(name));
  return [...listed, ...added.filter((name) => !listed.includes(name))];
}

function exercisedChecks(plan: Plan, { workloads }: Kinds): readonly string[] {
  return workloads.flatMap((kind) => {
    const settings = settingsOf(plan, kind);
    return settings === null ? [] : (kind.exercises?.(settings) ?? []);
  });
}

/** Whether any phase's mix includes this class of operation. */
export function hasOperation({ phases }: Plan, name: OperationClass): boolean {
  return phases.some(({ mix }) => (mix[name] ?? 0) > 0);
}

/** Whether any phase's mix includes an operation that `fits`. */
export function hasAnyOperation(plan: Plan, fits: (operation: Operation) => boolean): boolean {
  return OPERATION_CLASSES.some((name) => fits(OPERATIONS[name]) && hasOperation(plan, name));
}

/** A `whyNotApplicable` for checks that need the workload `name`. */
export function lacksWorkload(plan: Plan & Readonly<Record<string, unknown>>, name: string): string | null {
  return (plan[name] ?? null) === null ? `requires the ${name} workload` : null;
}

/** A `whyNotApplicable` for checks that need writes. */
export function lacksWrites(plan: Plan): string | null {
  return hasAnyOperation(plan, ({ request }) => request === "put")
    ? null
    : "requires a phase whose mix has a put or an update";
}
