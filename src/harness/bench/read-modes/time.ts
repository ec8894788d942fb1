/** Fits the read-modes benchmark into a time budget. */
import { RunError } from "../../run/error.ts";
import { type BenchmarkConfig, type ClusterSetup, setupsOf } from "./options.ts";
import { expectedMs, expectedProbeMs, loadMs } from "./plan.ts";
import { probedSetups, probeSteps } from "./probe.ts";

/** Shorter measurements would last only a few round trips. */
const PACE_MIN = 0.25;
/** Below this pace, time is better spent on fewer measurements. */
const DETAILED_PACE_MIN = 0.75;
/** The other measurements are shortened no further than to this pace to lengthen the steady phase. */
const YIELDED_PACE_MIN = 0.5;
/** The factor by which the steady phase is shortened, again and again, until the budget has room for it. */
const SHORTENING = 1.05;
/** The overhead per cluster that the least budget counts, and its allowed overrun. Released budgets must stay valid. */
const LEAST_BUDGET = { overheadMs: 8000, overrun: 1.3 } as const;

/** The estimated duration of all runs. */
export function totalMs(setups: readonly ClusterSetup[]): number {
  return setups.reduce((sum, setup) => sum + expectedMs(setup), 0);
}

/** The estimated duration of the probes of all targets. */
export function probeMs(config: BenchmarkConfig): number {
  return probedSetups(config).reduce((sum, setup) => sum + expectedProbeMs(setup, probeSteps(setup)), 0);
}

/**
 * Lengthens or shortens the measurements to fill the budget, if there is one. Throws `RunError` if it is too small.
 * Neither the probe nor another rate affects which budgets are accepted, or which measurements they buy: see `atRate`.
 */
export function withinBudget(
  parameters: Omit<BenchmarkConfig, "pace" | "isBrief">,
  budgetMs: number | undefined,
): BenchmarkConfig {
  if (budgetMs === undefined) return { ...parameters, pace: 1, isBrief: false };
  const isBrief = budgetMs < totalMs(setupsOf({ ...parameters, pace: DETAILED_PACE_MIN, isBrief: false }));
  const shortest = setupsOf({ ...parameters, pace: PACE_MIN, isBrief: true });
  const shortestMs = shortest.reduce((sum, setup) => sum + LEAST_BUDGET.overheadMs + loadMs(setup), 0);
  const neededSeconds = Math.ceil(shortestMs / LEAST_BUDGET.overrun / 1000);
  if (budgetMs >= neededSeconds * 1000) return filling({ ...parameters, isBrief, budgetMs }, budgetMs);
  throw new RunError(
    `this benchmark needs at least ${neededSeconds}s: raise --budget, or use fewer targets, members or delays`,
    "usage",
  );
}

/**
 * The benchmark at this request rate, in what is left of the budget after `spentMs`. A lower rate than the workload's
 * lengthens the steady phase, as far as the budget allows.
 */
export function atRate(config: BenchmarkConfig, ratePerSecond: number, spentMs: number): BenchmarkConfig {
  const changed = { ...config, workload: { ...config.workload, ratePerSecond } };
  if (config.budgetMs === undefined) return changed;
  const highest = Math.max(ratePerSecond, config.timedPerSecond ?? config.workload.ratePerSecond);
  for (
    let timedPerSecond = Math.max(1, ratePerSecond);
    ;
    timedPerSecond = Math.min(highest, SHORTENING * timedPerSecond)
  ) {
    const fitted = filling({ ...changed, timedPerSecond }, config.budgetMs - spentMs);
    if (fitted.pace >= YIELDED_PACE_MIN || timedPerSecond >= highest) return fitted;
  }
}

/** Sets the pace at which the runs take `durationMs`, or else the least pace. */
function filling(config: Omit<BenchmarkConfig, "pace">, durationMs: number): BenchmarkConfig {
  const msAt = (pace: number): number => totalMs(setupsOf({ ...config, pace }));
  return { ...config, pace: Math.max(PACE_MIN, 1 + (durationMs - msAt(1)) / (msAt(2) - msAt(1))) };
}

/** A warning if even the shortest measurements are likely to exceed the budget; otherwise null. */
export function overrunWarning(config: BenchmarkConfig): string | null {
  const spentMs = probeMs(config);
  const runsMs = totalMs(setupsOf(atRate(config, config.workload.ratePerSecond, spentMs)));
  const seconds = Math.round((spentMs + runsMs) / 1000);
  if (config.budgetMs === undefined || seconds <= Math.ceil(config.budgetMs / 1000)) return null;
  const remedy = `use fewer targets, members or delays${spentMs === 0 ? "" : ", or skip the probe with --rate"}`;
  return `even the shortest measurements take about ${seconds}s: to keep the budget, ${remedy}`;
}
