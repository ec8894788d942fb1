import { RunError } from "../../run/error.ts";
import { type Question, type Setting, settingsOf } from "./options.ts";
import { expectedMs } from "./plan.ts";

/** How long all of it takes, about. */
export function totalMs(settings: readonly Setting[]): number {
  return settings.reduce((sum, setting) => sum + expectedMs(setting), 0);
}

/** The pace that uses up a budget; below 1 it is too small for the question. */
export function paceWithin(budgetMs: number, question: Omit<Question, "pace">): number {
  const [once = 0, twice = 0] = [1, 2].map((pace) => totalMs(settingsOf({ ...question, pace })));
  return 1 + (budgetMs - once) / (twice - once);
}

/** Throws `RunError` where the budget is too small. */
export function withinBudget(asked: Omit<Question, "pace">, budgetMs: number | undefined): Question {
  const shortest = { ...asked, pace: 1 };
  if (budgetMs === undefined) return shortest;
  const pace = paceWithin(budgetMs, asked);
  if (pace >= 1) return { ...asked, pace };
  const least = Math.ceil(totalMs(settingsOf(shortest)) / 60_000);
  throw new RunError(
    `all of this takes ${least}m at least: a larger --budget, or fewer targets, members or delays`,
    "usage",
  );
}
