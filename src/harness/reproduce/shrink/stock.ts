/** Finds out whether a failure of an instrumented build also shows on the unmodified one. */

import { plural } from "../../model/format.ts";
import { isExternal, type Plan } from "../../model/plan.ts";
import { formatTarget } from "../../plan/target.ts";
import type { Registry } from "../../registry.ts";
import type { Series } from "../../run/series/series.ts";
import type { Rate } from "../../stats/binomial.ts";
import { describeTarget } from "../../targets/resolve.ts";
import { type Followed, hasFollowed } from "../trials/followed.ts";
import { resultIn } from "../trials/thresholds.ts";
import type { Trial } from "../trials/trial.ts";
import { withFaults } from "./schedule.ts";

const STOCK_RUNS_MAX = 10;

export interface StockResult {
  /** The unmodified build, as a plan writes it. */
  readonly target: string;
  /** Leaves out inconclusive runs, and ends at the first failure. */
  readonly rate: Rate;
}

/**
 * The plan on the stock build, where each fault that needs instruments is replaced by its `onStock` or left out. Null
 * unless the plan's target is instrumented.
 */
export function stockPlan(plan: Plan, { targets, faults: kinds }: Registry): Plan | null {
  const target = isExternal(plan.target) ? undefined : describeTarget(plan.target, targets).stock;
  if (target === undefined) return null;
  const builds = { initial: describeTarget(target, targets), others: new Map() };
  const faults = plan.faults.map((planned) => {
    const kind = kinds.find(({ name }) => name === planned.fault.kind);
    return { ...planned, fault: kind?.onStock?.(planned.fault, plan) ?? planned.fault };
  });
  const kept = faults.filter(({ fault }) => {
    const kind = kinds.find(({ name }) => name === fault.kind);
    const needsHooks = kind?.usesInstruments?.(fault) || kind?.usesFailpoints?.(fault);
    return !(needsHooks && kind?.refuse?.(fault, builds));
  });
  return withFaults({ ...plan, target, faults }, kept);
}

/** Runs a `stockPlan` until it has the failure, as far as the series has time. Rejects as `run` does. */
export async function tryOnStock(
  plan: Plan,
  failure: Followed,
  context: {
    readonly series: Pick<Series, "steps">;
    readonly registry: Registry;
    readonly run: (plan: Plan, label: string) => Promise<Trial>;
  },
): Promise<StockResult> {
  const target = formatTarget(plan.target, context.registry.targets);
  let runs = 0;
  for (const index of context.series.steps(STOCK_RUNS_MAX)) {
    const trial = await context.run(plan, `run ${index + 1} on the stock ${target}`);
    if (hasFollowed(trial, failure)) return { target, rate: { failed: 1, runs: runs + 1 } };
    // The threshold may name a fault that the stock build goes without.
    const isUnmeasured = failure.kind === "threshold" && resultIn(trial, failure).verdict !== "met";
    if (trial.status !== "INCONCLUSIVE" && !isUnmeasured) runs++;
  }
  return { target, rate: { failed: 0, runs } };
}

export function stockText({ target, rate: { failed, runs } }: StockResult): string {
  if (runs === 0) return `The stock ${target} had no conclusive run.`;
  return `The stock ${target} ${failed > 0 ? "showed it too, in 1 of" : "did not show it in"} ${plural(runs, "run")}.`;
}
