/** Reduces a suite to the entries that the user has chosen. */
import { suggestion } from "../../plan/advice.ts";
import { PlanError } from "../../plan/error.ts";
import { SIMULATED_FORMS } from "../../targets/etcd-ts-simulator.ts";
import { type Entry, isBugPlan } from "../entry.ts";
import { isSelfCheck } from "../kinds/catalogue.ts";
import { ALL_BUG_PLANS, type Suite } from "../suite.ts";

/**
 * The subfolder of the reports directory for partial runs. Kept there, they enter no baseline of the suite, do not
 * count towards its `keep` limits, and affect neither its hunts' findings nor a suite run that waits to be resumed.
 */
export const PARTIAL_FOLDER = "partial";

/** The named entries without the self-checks. None is optional any more. Throws `PlanError` for an unknown name. */
export function withOnly(suite: Suite, names: readonly string[]): Suite {
  const listed = suite.entries.filter((entry) => !isSelfCheck(entry));
  const groupOf = (entry: Entry): string => (isBugPlan(entry) ? ALL_BUG_PLANS : entry.name);
  const groups = [...new Set(listed.map(groupOf))];
  const all = [...new Set([...groups, ...listed.map(({ name }) => name)])];
  const unknown = names.find((name) => !all.includes(name));
  const withoutTargets = suite.leftOut.find(({ name }) => name === unknown);
  if (withoutTargets?.kind === "simulation")
    throw new PlanError(`--only: the entry "${unknown}" needs a target with a simulator: ${SIMULATED_FORMS}`);
  if (withoutTargets !== undefined)
    throw new PlanError(`--only: the entry "${unknown}" needs --against, with a build of a target's store`);
  const leftOut = suite.leftOutBugPlans.find(({ name }) => name === unknown);
  if (leftOut !== undefined)
    throw new PlanError(`--only: ${leftOut.name} cannot run on ${leftOut.target}: ${leftOut.reason}`);
  if (unknown !== undefined)
    throw new PlanError(
      `--only: the suite ${suite.name} has no entry "${unknown}" (${groups.join(", ")})${suggestion(unknown, all)}`,
    );
  const entries = listed
    .filter((entry) => names.includes(entry.name) || names.includes(groupOf(entry)))
    .map(({ isOptional: _optional, isBeyondBudget: _beyondBudget, ...entry }) => entry);
  const leftOutBugPlans = suite.leftOutBugPlans.filter(
    ({ name }) => names.includes(name) || names.includes(ALL_BUG_PLANS),
  );
  return { ...suite, entries, leftOutBugPlans, only: all.filter((name) => names.includes(name)) };
}
