/** Fits the read-modes benchmark into a time budget. */
import { RunError } from "../../run/error.ts";
import { type BenchmarkConfig, type ClusterSetup, setupsOf } from "./options.ts";
import { expectedMs, loadMs } from "./plan.ts";

/** Shorter measurements would last only a few round trips. */
const PACE_MIN = 0.25;
/** Below this pace, time is better spent on fewer measurements. */
const DETAILED_PACE_MIN = 0.75;
/** The overhead per cluster that the least budget counts, and its allowed overrun. Released budgets must stay valid. */
const LEAST_BUDGET = { overheadMs: 8000, overrun: 1.3 } as const;

/** The estimated duration of all runs. */
export function totalMs(setups: readonly ClusterSetup[]): number {
  return setups.reduce((sum, setup) => sum + expectedMs(setup), 0);
}

/** Lengthens or shortens the measurements to fill the budget, if there is one. Throws `RunError` if it is too small. */
export function withinBudget(
  parameters: Omit<BenchmarkConfig, "pace" | "isBrief">,
  budgetMs: number | undefined,
): BenchmarkConfig {
  if (budgetMs === undefined) return { ...parameters, pace: 1, isBrief: false };
  const msAt = (pace: number, isBrief: boolean): number => totalMs(setupsOf({ ...parameters, pace, isBrief }));
  const isBrief = budgetMs < msAt(DETAILED_PACE_MIN, false);
  const pace = 1 + (budgetMs - msAt(1, isBrief)) / (msAt(2, isBrief) - msAt(1, isBrief));
  const shortest = setupsOf({ ...parameters, pace: PACE_MIN, isBrief: true });
  const shortestMs = shortest.reduce((sum, setup) => sum + LEAST_BUDGET.overheadMs + loadMs(setup), 0);
  const neededSeconds = Math.ceil(shortestMs / LEAST_BUDGET.overrun / 1000);
  if (budgetMs >= neededSeconds * 1000) return { ...parameters, pace: Math.max(PACE_MIN, pace), isBrief };
  throw new RunError(
    `this benchmark needs at least ${neededSeconds}s: raise --budget, or use fewer targets, members or delays`,
    "usage",
  );
}

/** A warning if even the shortest measurements are likely to exceed the budget; otherwise null. */
export function overrunWarning(config: BenchmarkConfig, budgetMs: number | undefined): string | null {
  const seconds = Math.round(totalMs(setupsOf(config)) / 1000);
  if (budgetMs === undefined || seconds <= Math.ceil(budgetMs / 1000)) return null;
  return `even the shortest measurements take about ${seconds}s: to keep the budget, use fewer targets, members or delays`;
}
