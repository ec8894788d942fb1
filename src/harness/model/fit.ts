/** How a plan was changed so that a target accepts it. Results store these records. */
import type { Evidence } from "./outcome.ts";

/** The parts of a plan that can change, in the order in which they are reported. */
export const CHANGE_KINDS = [
  "operation",
  "workload",
  "fault",
  "setting",
  "flag",
  "check",
  "threshold",
  "limit",
  "metric",
] as const;

export interface PlanChange {
  readonly kind: (typeof CHANGE_KINDS)[number];
  /** The part as the plan had it. */
  readonly name: string;
  /** What took its place. Absent if it was left out. */
  readonly becomes?: string | undefined;
}

const LIST = new Intl.ListFormat("en-GB");

/** For example "replaced put with update; left out the workload leases, the checks lease and serializable". */
export function changesText(changes: readonly PlanChange[]): string {
  const replaced = CHANGE_KINDS.flatMap((kind) =>
    changes.flatMap((one) => (one.kind === kind && one.becomes !== undefined ? `${one.name} with ${one.becomes}` : [])),
  );
  const omitted = CHANGE_KINDS.flatMap((kind) => {
    const names = changes.filter((one) => one.kind === kind && one.becomes === undefined).map(({ name }) => name);
    return names.length === 0 ? [] : `the ${kind}${names.length > 1 ? "s" : ""} ${LIST.format(names)}`;
  });
  return [
    ...(replaced.length === 0 ? [] : [`replaced ${replaced.join(", ")}`]),
    ...(omitted.length === 0 ? [] : [`left out ${omitted.join(", ")}`]),
  ].join("; ");
}

/** Why an entry is skipped. Its `changes` are the thresholds, limits and metrics that go with it. */
export function unfitText(reason: string, changes: readonly PlanChange[] = []): string {
  return changes.length === 0 ? reason : `${reason}; ${changesText(changes)}`;
}

/** The warning that reports the changes to `what`, such as "the safety plan". Empty if there are none. */
export function fitWarning(what: string, changes: readonly PlanChange[]): readonly Evidence[] {
  if (changes.length === 0) return [];
  return [{ subject: what, kind: "warning", summary: `Fitted ${what}: ${changesText(changes)}` }];
}

/** The warning that a command goes without the parts `names` of its plan. Empty if there are none. */
export function droppedWarning(what: string, names: readonly string[], reason: string): readonly Evidence[] {
  if (names.length === 0) return [];
  return [{ subject: `dropped ${what}`, kind: "warning", summary: `Dropped ${what}: ${names.join(", ")} (${reason})` }];
}
