/** Fits the read-modes benchmark into a time budget. */
import { RunError } from "../../run/error.ts";
import { type Question, type Setting, settingsOf } from "./options.ts";
import { expectedMs } from "./plan.ts";

/** The estimated duration of all runs. */
export function totalMs(settings: readonly Setting[]): number {
  return settings.reduce((sum, setting) => sum + expectedMs(setting), 0);
}

/** The pace at which the benchmark fills the budget. It is below 1 if the budget is too small. */
export function paceWithin(budgetMs: number, parameters: Omit<Question, "pace">): number {
  const [once = 0, twice = 0] = [1, 2].map((pace) => totalMs(settingsOf({ ...parameters, pace })));
  return 1 + (budgetMs - once) / (twice - once);
}

/** Sets the pace from the budget, or to the minimum if there is none. Throws `RunError` if the budget is too small. */
export function withinBudget(parameters: Omit<Question, "pace">, budgetMs: number | undefined): Question {
  const shortest = { ...parameters, pace: 1 };
  if (budgetMs === undefined) return shortest;
  const pace = paceWithin(budgetMs, parameters);
  if (pace >= 1) return { ...parameters, pace };
  const minutes = Math.ceil(totalMs(settingsOf(shortest)) / 60_000);
  throw new RunError(
    `this benchmark needs at least ${minutes}m: raise --budget, or use fewer targets, members or delays`,
    "usage",
  );
}
