/** Fits the read-modes benchmark into a time budget. */
import { RunError } from "../../run/error.ts";
import { type BenchmarkConfig, type ClusterSetup, setupsOf } from "./options.ts";
import { expectedMs } from "./plan.ts";

/** The estimated duration of all runs. */
export function totalMs(setups: readonly ClusterSetup[]): number {
  return setups.reduce((sum, setup) => sum + expectedMs(setup), 0);
}

/** The factor by which measurements must be lengthened to fill the budget. It is below 1 if the budget is too small. */
export function paceWithin(budgetMs: number, parameters: Omit<BenchmarkConfig, "pace">): number {
  const [once = 0, twice = 0] = [1, 2].map((pace) => totalMs(setupsOf({ ...parameters, pace })));
  return 1 + (budgetMs - once) / (twice - once);
}

/** Sets the pace from the budget, or to the minimum if there is none. Throws `RunError` if the budget is too small. */
export function withinBudget(parameters: Omit<BenchmarkConfig, "pace">, budgetMs: number | undefined): BenchmarkConfig {
  const shortest = { ...parameters, pace: 1 };
  if (budgetMs === undefined) return shortest;
  const pace = paceWithin(budgetMs, parameters);
  if (pace >= 1) return { ...parameters, pace };
  const minutes = Math.ceil(totalMs(setupsOf(shortest)) / 60_000);
  throw new RunError(
    `this benchmark needs at least ${minutes}m: raise --budget, or use fewer targets, members or delays`,
    "usage",
  );
}
